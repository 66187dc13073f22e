// The project's coordinates are read from pom.xml, so that they are defined only once.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const ROOT = fileURLToPath(new URL('../..', import.meta.url))

const pom = readFileSync(join(ROOT, 'pom.xml'), 'utf8')

export const GROUP_ID = pom.match(/<groupId>(.+)<\/groupId>/)[1]

export const REPOSITORY = pom.match(/<url>(.+)<\/url>/)[1]

/** The URL of a file in the repository is this prefix, followed by the file's path. */
export const FILES = `${REPOSITORY}/blob/main/`

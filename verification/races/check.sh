#!/usr/bin/env bash
# Searches the engine and jobs for races. See README.md.
#
#   check.sh [schedules per scenario] [class or class#method]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source .ci/jdk

RACES_JDK=$(find_jdk 25)
[[ -n $RACES_JDK ]] || { echo "Fray requires JDK 25. Install it and set JAVA_HOME_25 to its directory" >&2 && exit 1; }

# Without JDK25_HOME, Fray downloads a JDK. The scripts in that directory delegate to the installed one.
export RACES_JDK JDK25_HOME=$PWD/verification/races/jdk
schedules=${1:-300}
# A scenario may take a second per schedule, in addition to the usual timeout.
exec ./mvnw test -Praces -pl verification/races -am -Dschedules="$schedules" -Dtest="${2:-*Races}" \
    -Dsurefire.failIfNoSpecifiedTests=false -Djunit.jupiter.execution.timeout.default="$((300 + schedules))s"

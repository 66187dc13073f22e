export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    // The pages for contributors would outrank the guides, and the landing page only repeats them.
    _render: (source, env, markdown) => (/^(internals\/|index\.md)/.test(env.relativePath) ? '' : markdown.render(source, env)),
    miniSearch: {
      options: {
        // Indexes a property such as dlock.wait-timeout as a whole, in addition to its words. VitePress copies this
        // function's source to the browser, so it cannot use anything else in this file.
        tokenize: (source) => {
          // The package of a pasted class name would outweigh the name itself.
          const text = source.replace(/\bio\.dlock\.([a-z]+\.)*(?=[A-Z])/g, '')
          return [...(text.match(/[\p{L}\p{N}]+/gu) ?? []), ...(text.match(/\w+(\.[\w-]+)+/g) ?? [])]
        }
      },
      // Tolerates one typo in ten letters. The default of two finds unrelated words, such as "selection" for "reflection".
      searchOptions: { fuzzy: 0.1 }
    }
  }
}

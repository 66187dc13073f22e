export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    // The pages for contributors would outrank the guides, and the landing page only repeats them.
    _render: (source, env, markdown) => (/^(internals\/|index\.md)/.test(env.relativePath) ? '' : markdown.render(source, env))
  }
}

// The documentation site. `npm run docs` serves it, and `npm run docs:build` writes it to build/site.

import { defineConfig } from 'vitepress'
import { REPOSITORY, repositoryMarkdown, slugify } from './repository-markdown.ts'
import { apiSidebar, pagesSidebar, summaryOf } from './sidebar.ts'

/** The path below which the site is served, such as `/quorumlite/` on GitHub Pages. */
const base = process.env['QUORUMLITE_SITE_BASE'] ?? '/'

export default defineConfig({
  title: 'quorumlite',
  description: 'SQLite that survives the loss of machines, embedded in your Node service.',
  base,
  outDir: '../build/site',
  // The sidebars are loaded once, instead of being a part of every page.
  metaChunk: true,
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  // These links lead to a program that the reader has started.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // The comments of the default themes have too little contrast.
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
    anchor: { slugify },
    // GitHub shows braces as text, so they must not become attributes here.
    attrs: { disable: true },
    config: repositoryMarkdown,
  },
  // Mermaid and the index of the search are large, and are loaded only when they are needed.
  vite: { build: { chunkSizeWarningLimit: 3000 } },
  themeConfig: {
    logo: { src: '/icon.svg', alt: '' },
    nav: [
      { text: 'Tutorial', link: '/tutorial' },
      { text: 'Guides', link: '/README#guides', activeMatch: '^/guides/' },
      {
        text: 'Explanations',
        link: '/explanations/how-a-commit-survives',
        activeMatch: '^/explanations/',
      },
      { text: 'Reference', link: '/reference/errors', activeMatch: '^/reference/(?!api/)' },
      { text: 'API', link: '/reference/api/', activeMatch: '^/reference/api/' },
    ],
    sidebar: { '/': pagesSidebar(), '/reference/api/': apiSidebar() },
    outline: [2, 3],
    socialLinks: [{ icon: 'github', link: REPOSITORY }],
    footer: { message: 'Released under the MIT licence.' },
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        // People search for their problem ("change the schema"), not for our title ("Migrations").
        // So the index gets the summary of a page as a part of its title.
        _render(source, env, md) {
          const html = md.render(source, env)
          const summary = summaryOf(env.relativePath)
          return summary ? html.replace(/ (?=<a class="header-anchor")/, `: ${summary} `) : html
        },
        miniSearch: {
          // VitePress sends these functions to the browser as text, so they can use no outer names.
          options: {
            // People type questions, whose small words would otherwise decide the order.
            processTerm: (term) => {
              const word = term.toLowerCase()
              const common =
                /^(a|an|and|are|can|do|does|for|how|i|if|in|is|it|my|of|on|the|to|what|when|with)$/
              return common.test(word) ? null : word.replace(/(?<=\w{2}[^s])s$/, '')
            },
          },
          searchOptions: {
            // The API has far more pages than the rest, and would bury the guides.
            boostDocument: (id: string) =>
              /\/reference\/(api\/|formats)|\/architecture|\/README/.test(id) ? 0.3 : 1,
          },
        },
      },
    },
  },
})

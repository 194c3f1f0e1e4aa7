// The documentation site. `npm run docs` serves it, and `npm run docs:build` writes it to build/site.

import { defineConfig } from 'vitepress'
import { accessibleTheme } from './accessible-theme.ts'
import { REPOSITORY, repositoryMarkdown, slugify } from './repository-markdown.ts'
import { searchOptions } from './search.ts'
import { apiSidebar, pagesSidebar } from './sidebar.ts'

/** The path below which the site is served, such as `/quorumlite/` on GitHub Pages. */
const base = process.env['QL_SITE_BASE'] ?? '/'

export default defineConfig({
  title: 'quorumlite',
  description: 'Highly available SQLite, embedded in your Node.js service.',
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
  vite: {
    plugins: [accessibleTheme],
    // Mermaid and the index of the search are large, and are loaded only when they are needed.
    build: { chunkSizeWarningLimit: 3000 },
    // Mermaid imports CommonJS modules, which the development server has to convert first.
    optimizeDeps: { include: ['mermaid'] },
  },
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
      { text: 'FAQ', link: '/faq' },
      { text: 'API', link: '/reference/api/', activeMatch: '^/reference/api/' },
    ],
    sidebar: { '/': pagesSidebar(), '/reference/api/': apiSidebar() },
    outline: [2, 3],
    socialLinks: [{ icon: 'github', link: REPOSITORY }],
    footer: { message: 'Released under the MIT license.' },
    search: { provider: 'local', options: searchOptions },
  },
})

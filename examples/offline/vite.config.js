import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { defineConfig } from 'vite'

export default defineConfig({ plugins: [serviceWorker()] })

/** Writes the service worker with the list of this build's files. vite-plugin-pwa does this too. */
function serviceWorker() {
  return {
    name: 'service-worker',
    enforce: 'post',
    generateBundle(_options, bundle) {
      const files = ['icon.svg', ...Object.keys(bundle)]
      // The page has the hashed names of the other files, so it changes whenever one of them does.
      const version = createHash('sha256').update(bundle['index.html'].source).digest('hex')
      const code = readFileSync(new URL('./src/service-worker.js', import.meta.url), 'utf8')
      const source = `const BUILD = ${JSON.stringify({ version, files })}\n${code}`
      this.emitFile({ type: 'asset', fileName: 'service-worker.js', source })
    },
  }
}

import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { freeAddresses } from 'quorumlite'
import { checkOfflineGuide } from './offline.mjs'
import { checkPm2 } from './pm2.mjs'
import { blocksOf, ROOT } from './project.mjs'

const TOOLS = {
  bun: 'bun@1.5.0',
  duckdb: '@duckdb/node-api@2.0.1-r.2',
  esbuild: 'esbuild@0.28.2',
  jest: 'jest@30.5.2',
  linters: 'publint@0.3.25 @arethetypeswrong/cli@0.18.5',
  next: 'next@16.5.3 react@19.3.1 react-dom@19.3.1',
  nest: '@nestjs/cli@12.0.15 @nestjs/common@12.7.2 @nestjs/core@12.7.0 @nestjs/typeorm@12.0.3 typeorm@1.1.4 reflect-metadata@0.2.2 rxjs@7.8.2',
  npm: 'npm@12.2.3',
  nuxt: 'nuxt@4.8.0',
  openTelemetry: '@opentelemetry/api@1.10.0 @opentelemetry/auto-instrumentations-node@0.85.0',
  pm2: 'pm2@7.1.5',
  nodeTypes: '@types/node@26.6.13',
  oldestTypescript: 'typescript@5.7.3',
  kysely: 'kysely@0.28.18',
  pnpm: 'pnpm@12.31.0',
  pnpm10: 'pnpm@10.34.10',
  svelteKit:
    '@sveltejs/kit@3.7.1 @sveltejs/adapter-node@6.0.6 @sveltejs/vite-plugin-svelte@7.4.0 svelte@5.66.0',
  tsx: 'tsx@4.23.18',
  latestPeers: 'drizzle-orm@1.0.0-rc.6 @prisma/driver-adapter-utils@7.10.1',
  valibot: 'valibot@1.6.0',
  vite: 'vite@8.4.6',
  vitePwa: 'vite-plugin-pwa@2.0.0',
  vitest: 'vitest@5.1.2',
  webpack: 'webpack@5.114.6 webpack-cli@7.3.3',
  yarn: '@yarnpkg/cli-dist@4.18.1',
  yarnClassic: 'yarn@1.22.22',
}

const RECIPES = 'docs/guides/recipes.md'
const LEVELDB = 'node_modules/quorumlite/node_modules/classic-level'
const NOT_BUNDLED = /quorumlite cannot be bundled/

/** Each check gets a new `Project`. */
export const CHECKS = {
  /** The only check that runs for every change. */
  services(project) {
    project.install()
    works(project, 'node server.js')
    works(project, 'node services.js')
    works(project, 'node cluster.js')
    // Process managers start the script by its path.
    const script = 'node_modules/quorumlite/bin/quorumlite.js'
    assert.match(project.run(`node ${script} --version`), /^\d+\.\d+\.\d+/)
    // The help of a command loads its module, and with it the workspaces that it imports.
    assert.match(project.run('npx --no-install quorumlite start --help'), /--bootstrap/)
    assert.match(project.run('npx --no-install quorumlite migrate --help'), /--dry-run/)
    project.fails(`node --eval "import('quorumlite/internal')"`, /ERR_PACKAGE_PATH_NOT_EXPORTED/)
  },

  tarball(project) {
    const paths = project.run(`tar -tzf ${project.tarball}`).split('\n')
    for (const path of paths.filter((each) => !each.includes('/node_modules/'))) {
      assert.doesNotMatch(path, /\.test\.|tsbuildinfo|\.partial|\.turbo/)
      if (/\/bundle\/.*\.js$|\.wasm$/.test(path))
        assert.ok(paths.includes(`${dirname(path)}/sbom.cdx.json`), `${path} has no SBOM`)
    }
    project.install(TOOLS.linters)
    project.run(`node_modules/.bin/publint --strict ${project.tarball}`)
    project.run(`node_modules/.bin/attw ${project.tarball} --ignore-rules cjs-resolves-to-esm`)
  },

  /** From a fresh clone and an empty project beside it, by the commands of the README alone. */
  readme(project) {
    project.run('rm package.json && mkdir my-service && cd my-service && npm init --yes')
    project.copyRepository('clone')
    // Packing has to remove the tarball of an earlier release. npm would fail on this one.
    project.write('my-service/vendor/quorumlite-0.1.0.tgz', 'outdated')
    const commands = blocksOf('README.md', 'Install it').map(({ code }) => code)
    project.run(`set -e\ncd clone\n${commands.join('')}`)
    project.run('rm -r clone && mv my-service/* . && npm ci')
    project.configure({ type: 'module' })
    const { code } = blocksOf('README.md', 'Try it').find(({ language }) => language === 'js')
    project.write('readme.js', code)
    assert.equal(project.run('node readme.js').trim(), /console\.log.* \/\/ (.*)/.exec(code)[1])
    const version = project.run('npx --no-install quorumlite --version').trim()
    assert.deepEqual(JSON.parse(project.read('package.json')).dependencies, {
      quorumlite: `file:vendor/quorumlite-${version}.tgz`,
    })
    project.run(`node --eval "import('quorumlite/orms')"`)
    assert.doesNotMatch(project.read('package-lock.json'), /modules\/.*(drizzle|prisma|duckdb)/)
  },

  npm(project) {
    assert.doesNotMatch(project.install(), /warn/i)
    const { packages } = JSON.parse(project.read('package-lock.json'))
    const scripted = Object.keys(packages).filter((path) => packages[path].hasInstallScript)
    assert.deepEqual(scripted, [LEVELDB])
    // Workers inherit the options of the process.
    works(project, `node --input-type=module --eval "import './server.js'"`)
    project.run(`rm -r ${LEVELDB}/prebuilds`)
    project.fails('node server.js', /node-gyp rebuild/)
    project.run('rm -r node_modules/quorumlite/workspaces/node/bundle')
    project.fails('node server.js', NOT_BUNDLED)
  },

  typescript(project) {
    project.install(TOOLS.nodeTypes, TOOLS.oldestTypescript)
    for (const fixture of ['esm', 'cjs']) {
      project.copy(fixture)
      project.run('node main.js data')
      project.run(join(ROOT, 'node_modules/.bin/tsc'))
    }
    project.run('npx tsc service.cts --module commonjs --target es2022 --strict --esModuleInterop')
    project.run(`node --eval "require('./service.cjs').count('data/cjs')"`)
  },

  /** The declared ranges include the newest supported versions. */
  peers(project) {
    assert.doesNotMatch(project.install(TOOLS.latestPeers), /warn/i)
    works(project, 'node server.js')
  },

  duckdb(project) {
    project.install(TOOLS.duckdb)
    works(project, 'node duckdb.js')
  },

  sync(project) {
    project.install()
    works(project, 'node sync.js')
  },

  pnpm: (project) => checkPnpm(project, TOOLS.pnpm),

  'pnpm-10': (project) => checkPnpm(project, TOOLS.pnpm10),

  'git-npm': (project) => checkGitUrlWithNpm(project, 'npm'),

  'git-npm-12': (project) => checkGitUrlWithNpm(project, `npx --yes ${TOOLS.npm}`),

  'git-pnpm': (project) => checkGitUrlWithPnpm(project, TOOLS.pnpm),

  'git-pnpm-10': (project) => checkGitUrlWithPnpm(project, TOOLS.pnpm10),

  bun(project) {
    const bun = `npx --yes ${TOOLS.bun}`
    project.run(`${bun} install --registry "$(npm config get registry)" --cache-dir .cache`)
    works(project, 'node services.js')
    // The help of a command loads its module, and with it the workspaces that it imports.
    assert.match(project.run('npx --no-install quorumlite start --help'), /--bootstrap/)
    assert.match(project.run('npx --no-install quorumlite migrate --help'), /--dry-run/)
    project.fails(`node --eval "import('quorumlite/internal')"`, /ERR_PACKAGE_PATH_NOT_EXPORTED/)
    works(project, `${bun} server.js`)
  },

  'yarn-classic'(project) {
    const options = '--registry "$(npm config get registry)" --cache-folder .cache'
    assert.doesNotMatch(project.run(`npx --yes ${TOOLS.yarnClassic} ${options}`), /^warning/m)
    works(project, 'node server.js')
  },

  'yarn-pnp'(project) {
    const yarn = `npx --yes --package ${TOOLS.yarn} -- yarn`
    const registry = project.run('npm config get registry').trim()
    const settings = {
      npmRegistryServer: registry,
      globalFolder: '.cache',
      pnpFallbackMode: 'none',
    }
    project.write('.yarnrc.yml', JSON.stringify(settings))
    // These codes report missing peer dependencies.
    assert.doesNotMatch(project.run(`${yarn} install`), /YN0002|YN0086/)
    works(project, `${yarn} node server.js`)
    works(project, `${yarn} node services.js`)
    // The adapters have optional peers, and each entry point needs only its own.
    const added = project.run(`${yarn} add ${TOOLS.kysely}`)
    assert.doesNotMatch(added, /YN0002|YN0086/)
    const imports = "await import('quorumlite/orms'); await import('quorumlite/orms/kysely')"
    project.write('adapters.js', imports)
    project.run(`${yarn} node adapters.js`)
  },

  esbuild(project) {
    project.install(TOOLS.esbuild)
    project.fails(
      'npx esbuild server.js --bundle --platform=node --format=esm --outdir=out',
      NOT_BUNDLED,
    )
    project.follow(RECIPES, 'esbuild')
    works(project, 'node out/server.js')
    for (const [format, file] of Object.entries({ esm: 'client.mjs', cjs: 'client.cjs' })) {
      project.run(
        `npx esbuild quorumlite/client --bundle --platform=node --format=${format} --outfile=${file}`,
      )
      works(project, `node bundled-client.js ./${file}`)
    }
  },

  webpack(project) {
    project.install(TOOLS.webpack)
    project.fails('npx webpack ./server.js --target node --mode none', NOT_BUNDLED)
    project.follow(RECIPES, 'webpack')
    works(project, 'node dist/server.cjs')
  },

  vite(project) {
    project.install(TOOLS.vite)
    project.follow(RECIPES, 'Vite')
    works(project, 'node dist/server.js')
    project.write('vite.config.js', 'export default { ssr: { noExternal: true } }')
    project.fails('npx vite build --ssr server.js', NOT_BUNDLED)
  },

  offline(project) {
    return checkOfflineGuide(project, [TOOLS.valibot, TOOLS.vite, TOOLS.vitePwa])
  },

  async next(project) {
    project.install(TOOLS.next)
    project.follow(RECIPES, 'Next.js')
    project.run('mv .next/standalone deployed && rm next.config.js')
    project.fails('npx next build', NOT_BUNDLED)
    // The output has to contain every file that it needs.
    project.run('rm -r node_modules')
    await countsVisits(project, 'node deployed/server.js', /Ready/)
    project.run('cp scenario.js deployed && cp server.js deployed/all.js')
    works(project, 'node deployed/all.js')
  },

  async sveltekit(project) {
    project.install('--save-dev', TOOLS.svelteKit, TOOLS.vite)
    project.copy('sveltekit')
    project.follow(RECIPES, 'SvelteKit')
    assertPrerenderedWithoutNode(project, 'build/prerendered/index.html')
    await countsVisits(project, 'npx node build', /Listening/)
    await readsLocallyAfterHotReload(project)
  },

  async nuxt(project) {
    project.install(TOOLS.nuxt)
    project.copy('nuxt')
    project.follow(RECIPES, 'Nuxt')
    assertPrerenderedWithoutNode(project, '.output/public/index.html')
    // The output has to contain every file that it needs.
    project.run('rm -r node_modules')
    await countsVisits(project, 'node .output/server/index.mjs', /Listening/)
    project.run('cp scenario.js server.js .output/server')
    works(project, 'node .output/server/server.js')
  },

  nest(project) {
    project.install(TOOLS.nest, TOOLS.nodeTypes)
    project.copy('nest')
    const guide = readFileSync(join(ROOT, 'docs/guides/nestjs.md'), 'utf8')
    project.write('src/main.ts', /^```ts orms\n(.*?)^```$/ms.exec(guide)[1])
    project.run('npx nest build && npm prune --omit=dev')
    assert.match(project.run('NODE_ENV=production node dist/main.js'), /name: 'Oslo'/)
  },

  pm2: (project) => checkPm2(project, TOOLS.pm2),

  opentelemetry(project) {
    project.install(TOOLS.openTelemetry)
    project.copy('instrumented')
    const off =
      'OTEL_TRACES_EXPORTER=none OTEL_METRICS_EXPORTER=none OTEL_LOGS_EXPORTER=none OTEL_NODE_RESOURCE_DETECTORS=none'
    const flags = '--import @opentelemetry/auto-instrumentations-node/register --import ./count.js'
    works(project, `${off} node ${flags} server.js`)
    works(project, `${off} NODE_OPTIONS='${flags}' node services.js`)
    assert.equal(project.read('preloads'), 'main\nmain\n')
  },

  async watch(project) {
    project.install(TOOLS.tsx)
    project.copy('watch')
    project.run('cp starts.js typed.ts')
    let starts = 0
    for (const [command, file] of [
      ['node --watch', 'starts.js'],
      ['npx tsx watch', 'typed.ts'],
    ]) {
      await project.serve(`${command} ${file}`, async (nextLine) => {
        assert.equal(await nextLine(/^start|Error/), `start ${++starts}`)
        project.write(file, `${project.read(file)}\n`)
        assert.match(await nextLine(/start \d|Error/), new RegExp(`start ${++starts}$`))
      })
    }
  },

  vitest(project) {
    project.install(TOOLS.vitest)
    project.copy('runners')
    for (const pool of ['threads', 'forks', 'vmThreads']) {
      project.run(`npx vitest run --pool ${pool} vitest.test.js`)
    }
    project.follow('docs/guides/testing.md', 'In-memory test databases')
  },

  jest(project) {
    project.install(TOOLS.jest)
    project.copy('runners')
    project.configure({ jest: { transform: {} } })
    project.run('NODE_OPTIONS=--experimental-vm-modules npx jest --runInBand jest.test')
  },

  'node-test'(project) {
    project.install()
    project.copy('runners')
    project.run('node --test node.test.js')
  },
}

function checkPnpm(project, pnpm) {
  const output = project.run(`npx --yes --loglevel=error ${pnpm} install --config.hoist=false`)
  assert.doesNotMatch(output, /warn|deprecated|unsupported|ignored/i)
  works(project, 'node server.js')
  works(project, 'node services.js')
}

/** A git URL gives the files of the tarball, and they work after the repository is gone. */
function checkGitUrl(project, installCommand) {
  project.configure({ dependencies: {} })
  project.copyRepository('repository')
  const git = 'git -C repository -c user.name=test -c user.email=test@localhost'
  project.run(`${git} init && ${git} add --all && ${git} commit --message test`)
  const commit = project.run(`${git} rev-parse HEAD`).trim()
  project.run(installCommand(`git+file://${project.directory}/repository#${commit}`))
  project.run('rm -rf repository')

  project.run(`tar -xzf ${project.tarball}`)
  const listFiles = (directory) =>
    project.run(
      `cd ${directory} && find bin dist lib workspaces -name node_modules -prune -o -type f -print | sort`,
    )
  assert.equal(listFiles('node_modules/quorumlite'), listFiles('package'))
  for (const program of ['server', 'services', 'cluster']) works(project, `node ${program}.js`)
  assert.match(project.run('node_modules/.bin/quorumlite start --help'), /--bootstrap/)
}

function checkGitUrlWithNpm(project, npm) {
  const { code } = blocksOf('docs/guides/install.md', 'From a git URL')[0]
  checkGitUrl(project, (url) =>
    code.replaceAll(/^npm/gm, npm).replace('git+file:///path/to/clone', url),
  )
}

function checkGitUrlWithPnpm(project, pnpm) {
  checkGitUrl(project, (url) => `npx --yes ${pnpm} add --allow-build=quorumlite@${url} ${url}`)
}

/** Prerendering runs the server's startup hooks during the build. */
function assertPrerenderedWithoutNode(project, page) {
  assert.match(project.read(page), /Prerendered/)
  assert.ok(!existsSync(join(project.directory, 'data')), 'the build has opened a node')
}

/** The command starts the server of a framework's recipe, which prints `ready` when it listens. */
async function countsVisits(project, command, ready) {
  const [address] = await freeAddresses(1)
  const url = new URL(`http://${address}/visits`)
  const variables = `DATA_DIR=data HOST=${url.hostname} HOSTNAME=${url.hostname} PORT=${url.port}`
  await project.serve(`${variables} ${command}`, async (nextLine) => {
    await nextLine(ready)
    for (const visits of [1, 2]) {
      // Without this header, SvelteKit rejects the request as a cross-site form submission.
      const headers = { 'content-type': 'application/json' }
      const response = await fetch(url, { method: 'POST', headers })
      assert.equal(await response.text(), JSON.stringify([{ visits }]))
    }
  })
}

/** Vite evaluates an edited module again, so a module without the recipe's global opens twice. */
async function readsLocallyAfterHotReload(project) {
  const writeRoute = (version) =>
    project.write(
      'src/routes/local/+server.js',
      `import { open } from 'quorumlite'
      const { db } = await open({ dataDir: 'reloaded', bootstrap: true })
      export const GET = () => Response.json(db.local.get('select ${version} as version'))`,
    )
  writeRoute(1)
  const [address] = await freeAddresses(1)
  const url = new URL(`http://${address}/local`)
  const read = async () => (await fetch(url)).text()
  await project.serve(`npx vite --host ${url.hostname} --port ${url.port}`, async (nextLine) => {
    await nextLine(/Local:/)
    assert.equal(await read(), JSON.stringify({ version: 1 }))
    writeRoute(2)
    await nextLine(/reload.*\+server\.js/)
    assert.equal(await read(), JSON.stringify({ version: 2 }))
  })
}

/** The command runs a program of shared/ to its end, and prints no warning. */
function works(project, command) {
  assert.equal(project.run(command), 'works\n')
}

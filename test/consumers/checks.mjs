import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { freeAddresses } from 'quorumlite'
import { checkOfflineGuide } from './offline.mjs'
import { checkPm2 } from './pm2.mjs'
import { blocksOf } from './project.mjs'
import { checkContents, ROOT } from './tarballs.mjs'

const TOOLS = {
  esbuild: 'esbuild@0.28.2',
  jest: 'jest@30.5.2',
  linters: 'publint@0.3.25 @arethetypeswrong/cli@0.18.5',
  next: 'next@16.5.3 react@19.3.1 react-dom@19.3.1',
  nest: '@nestjs/cli@12.0.15 @nestjs/common@12.7.2 @nestjs/core@12.7.0 @nestjs/typeorm@12.0.3 typeorm@1.1.4 reflect-metadata@0.2.2 rxjs@7.8.2',
  openTelemetry: '@opentelemetry/api@1.9.0 @opentelemetry/auto-instrumentations-node@0.67.3',
  pm2: 'pm2@7.0.4',
  nodeTypes: '@types/node@20.19.25',
  oldestTypescript: 'typescript@5.7.3',
  kysely: 'kysely@0.28.18',
  pnpm: 'pnpm@10.34.10',
  tsx: 'tsx@4.23.16',
  valibot: 'valibot@1.6.0',
  vite: 'vite@8.3.8',
  vitePwa: 'vite-plugin-pwa@2.0.0',
  vitest: 'vitest@4.1.12',
  webpack: 'webpack@5.114.1 webpack-cli@7.3.3',
  yarn: '@yarnpkg/cli-dist@4.18.1',
  yarnClassic: 'yarn@1.22.22',
}

const RECIPES = 'docs/guides/recipes.md'
const NOT_BUNDLED = /quorumlite cannot be bundled/

/** Each check gets a new `Project`, and the result of `pack`. */
export const CHECKS = {
  /** The only check that runs for every change. */
  services(project) {
    project.install()
    works(project, 'node server.js')
    works(project, 'node services.js')
  },

  tarballs(project, packages) {
    project.install(TOOLS.linters)
    for (const each of packages) {
      checkContents(each)
      project.run(`node_modules/.bin/publint --strict ${each.tarball}`)
      project.run(`node_modules/.bin/attw ${each.tarball} --ignore-rules cjs-resolves-to-esm`)
    }
  },

  /** From a fresh clone and an empty project beside it, by the commands of the README alone. */
  readme(project, [{ manifest }]) {
    project.run('rm package.json && mkdir my-service && cd my-service && npm init --yes')
    project.copyRepository('clone')
    // Packing has to remove the tarballs of an earlier release. npm would fail on these.
    project.run('mkdir -p my-service/vendor/quorumlite/adapters')
    for (const name of ['quorumlite', 'quorumlite-wire', 'adapters/quorumlite-orms'])
      project.write(`my-service/vendor/quorumlite/${name}-0.1.0.tgz`, 'outdated')
    const commands = blocksOf('README.md', 'Install it').map(({ code }) => code)
    project.run(`set -e\ncd clone\n${commands.join('')}`)
    project.run('rm -r clone && mv my-service/* . && npm ci')
    project.configure({ type: 'module' })
    const { code } = blocksOf('README.md', 'Use it').find(({ language }) => language === 'js')
    project.write('readme.js', code)
    assert.equal(project.run('node readme.js').trim(), /console\.log.* \/\/ (.*)/.exec(code)[1])
    assert.equal(project.run('npx --no-install quorumlite --version').trim(), manifest.version)
    project.run(`node --eval "import('@quorumlite/orms')"`)
    assert.doesNotMatch(project.read('package-lock.json'), /modules\/.*(drizzle|prisma|duckdb)/)
  },

  npm(project) {
    project.configure(settingOf('npm'))
    assert.doesNotMatch(project.install(), /warn/i)
    const { packages } = JSON.parse(project.read('package-lock.json'))
    const scripted = Object.keys(packages).filter((path) => packages[path].hasInstallScript)
    assert.deepEqual(scripted, ['node_modules/classic-level'])
    // Workers inherit the options of the process.
    works(project, `node --input-type=module --eval "import './server.js'"`)
    project.run('rm -r node_modules/classic-level/prebuilds')
    project.fails('node server.js', /allow the install script of classic-level/)
    project.run('rm -r node_modules/@quorumlite/node/bundle')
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

  duckdb(project, packages) {
    project.install(packages.find(({ name }) => name === '@quorumlite/duckdb').tarball)
    works(project, 'node duckdb.js')
  },

  sync(project) {
    // npm refuses a dependency that is not spelled like its override.
    const { dependencies, overrides } = JSON.parse(project.read('package.json'))
    const name = '@quorumlite/sync'
    project.configure({ dependencies: { ...dependencies, [name]: overrides[name] } })
    project.install()
    works(project, 'node sync.js')
  },

  pnpm(project) {
    project.configure(settingOf('pnpm 10'))
    assert.doesNotMatch(
      project.run(`npx --yes ${TOOLS.pnpm} install --no-hoist`),
      /warning|deprecated|unsupported|ignored/i,
    )
    works(project, 'node server.js')
  },

  'yarn-classic'(project) {
    const options = '--registry "$(npm config get registry)" --cache-folder .cache'
    assert.doesNotMatch(project.run(`npx --yes ${TOOLS.yarnClassic} ${options}`), /^warning/m)
    works(project, 'node server.js')
  },

  'yarn-pnp'(project, packages) {
    const yarn = `npx --yes --package ${TOOLS.yarn} -- yarn`
    const registry = project.run('npm config get registry').trim()
    const settings = {
      npmRegistryServer: registry,
      globalFolder: '.cache',
      pnpFallbackMode: 'none',
    }
    project.write('.yarnrc.yml', JSON.stringify(settings))
    project.configure(settingOf('Yarn 4'))
    // Missing peer dependencies, and packages that have to be built.
    assert.doesNotMatch(project.run(`${yarn} install`), /YN0002|YN0004|YN0007|YN0086/)
    works(project, `${yarn} node server.js`)
    works(project, `${yarn} node services.js`)
    // The adapters have optional peers, and each entry point needs only its own.
    const { tarball } = packages.find(({ name }) => name === '@quorumlite/orms')
    const added = project.run(`${yarn} add @quorumlite/orms@file:${tarball} ${TOOLS.kysely}`)
    assert.doesNotMatch(added, /YN0002|YN0086/)
    const imports = "await import('@quorumlite/orms'); await import('@quorumlite/orms/kysely')"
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
        `npx esbuild @quorumlite/client --bundle --platform=node --format=${format} --outfile=${file}`,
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

  offline(project, packages) {
    return checkOfflineGuide(project, packages, [TOOLS.valibot, TOOLS.vite, TOOLS.vitePwa])
  },

  async next(project) {
    project.install(TOOLS.next)
    project.follow(RECIPES, 'Next.js')
    project.run('mv .next/standalone deployed && rm next.config.js')
    project.fails('npx next build', NOT_BUNDLED)
    // The output has to contain every file that it needs.
    project.run('rm -r node_modules')
    const [address] = await freeAddresses(1)
    const url = new URL(`http://${address}/visits`)
    const server = `DATA_DIR=data HOSTNAME=${url.hostname} PORT=${url.port} node deployed/server.js`
    await project.serve(server, async (nextLine) => {
      await nextLine(/Ready/)
      for (const visits of [1, 2]) {
        const response = await fetch(url, { method: 'POST' })
        assert.equal(await response.text(), JSON.stringify([{ visits }]))
      }
    })
    project.run('cp scenario.js deployed && cp server.js deployed/all.js')
    works(project, 'node deployed/all.js')
  },

  nest(project, packages) {
    const orms = packages.find(({ name }) => name === '@quorumlite/orms')
    const { dependencies } = JSON.parse(project.read('package.json'))
    project.configure({ dependencies: { ...dependencies, [orms.name]: `file:${orms.tarball}` } })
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
    project.follow('docs/guides/testing.md', 'A database for each test')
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

/** The field of package.json that the recipes give for a package manager. */
function settingOf(manager) {
  const rows = readFileSync(join(ROOT, RECIPES), 'utf8').split('\n')
  const [, field] = rows.find((row) => row.startsWith(`| ${manager} |`)).split('`')
  return JSON.parse(`{ ${field} }`)
}

/** The command runs a program of shared/ to its end, and prints no warning. */
function works(project, command) {
  assert.equal(project.run(command), 'works\n')
}

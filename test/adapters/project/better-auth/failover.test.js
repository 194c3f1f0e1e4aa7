import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'
import { freeAddresses, generateSecret } from 'quorumlite'

const ACCOUNTS_PER_ROUND = 4
const ATTEMPTS_MAX = 50

const peers = await freeAddresses(3)
const secret = generateSecret()

class Service {
  #child
  #waiting = new Map()
  #calls = 0

  constructor(i) {
    const options = { dataDir: `auth-${i}`, peers, listen: [peers[i]], secret }
    this.#child = fork(new URL('service.js', import.meta.url), [JSON.stringify(options)])
    this.#child.on('message', ({ id, result }) => this.#waiting.get(id)?.(result))
    this.exited = once(this.#child, 'exit')
  }

  /** Resolves with undefined if the process ends first. */
  receive(id) {
    const answer = new Promise((resolve) => this.#waiting.set(id, resolve))
    return Promise.race([answer, this.exited.then(() => undefined)])
  }

  call(command, argument) {
    const id = this.#calls++
    this.#child.send({ id, command, argument }, () => undefined)
    return this.receive(id)
  }

  async kill() {
    this.#child.kill('SIGKILL')
    await this.exited
  }
}

const services = []
/** What the services have acknowledged: the id of each user by email, and sessions. */
const userIds = new Map()
const sessions = []

async function start(i) {
  services[i] = new Service(i)
  await services[i].receive('started')
}

const credentials = (email) => ({ email, name: email, password: `password of ${email}` })

function record(email, { cookie, body }) {
  assert.equal(body.user.id, userIds.get(email) ?? body.user.id, `${email} has one id`)
  userIds.set(email, body.user.id)
  sessions.push({ email, cookie })
}

/** As a user would: after an error, it tries again at the next service. */
async function post(first, path, email, isFinal) {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const service = services[(first + attempt) % services.length]
    const response = await service.call('request', { path, body: credentials(email) })
    if (response?.status === 200) return record(email, response)
    if (response && isFinal(response)) return
  }
  assert.fail(`${path} of ${email} has not succeeded`)
}

const signUp = (first, email) =>
  post(first, 'sign-up/email', email, ({ body }) => body?.code?.startsWith('USER_ALREADY_EXISTS'))

const signIn = (first, email) =>
  post(first, 'sign-in/email', email, ({ status }) =>
    assert.notEqual(status, 401, `${email} is lost`),
  )

/** Submits the form twice, at two services. */
async function register(i, email) {
  await Promise.all([signUp(i, email), signUp(i + 1, email)])
  await signIn(i + 2, email)
}

async function findLeader() {
  for (;;) {
    const leader = (await Promise.all(services.map((each) => each.call('isLeader')))).indexOf(true)
    if (leader >= 0) return leader
  }
}

await test('Better Auth loses and doubles no account while leaders are killed', async (t) => {
  t.after(() => Promise.all(services.map((service) => service.kill())))
  await Promise.all([0, 1, 2].map(start))
  const created = await services[0].call('migrate')
  assert.deepEqual(created.toSorted(), ['account', 'session', 'user', 'verification'])
  for (const service of services.slice(1)) assert.deepEqual(await service.call('migrate'), [])
  const emails = ['first@example.com']
  await register(0, emails[0])

  // The leader dies within the sign-up of another process, and then within its own.
  for (const offset of [1, 0]) {
    const leader = await findLeader()
    const service = services[(leader + offset) % 3]
    const body = credentials(`interrupted-${offset}@example.com`)
    const paused = service.receive('paused')
    const interrupted = service.call('request', {
      path: 'sign-up/email',
      body,
      headers: { 'x-pause': '1' },
    })
    await Promise.race([paused, interrupted])
    const added = Array.from(
      { length: ACCOUNTS_PER_ROUND },
      (_, i) => `user-${offset}-${i}@example.com`,
    )
    const load = Promise.all([
      ...added.map((email, i) => register(i, email)),
      ...services.map((_, i) => signIn(i, emails.at(-1))),
    ])
    await services[leader].kill()
    await service.call('resume')
    // The transaction of another process goes on if its results are the same on the next leader.
    const response = await interrupted
    if (response?.status === 200) record(body.email, response)
    await Promise.all([load, register(leader + 1, body.email)])
    emails.push(...added, body.email)
    await start(leader)
    assert.deepEqual(await services[leader].call('migrate'), [])
  }

  const sql =
    'select email, user.id, count(account.id) as accounts from user left join account on userId = user.id group by user.id order by email'
  const expected = emails
    .toSorted()
    .map((email) => ({ email, id: userIds.get(email), accounts: 1 }))
  for (const service of services) assert.deepEqual(await service.call('query', { sql }), expected)
  for (const [i, { email, cookie }] of sessions.entries()) {
    const { body } = await services[i % 3].call('request', {
      path: 'get-session',
      headers: { cookie },
    })
    assert.equal(body?.user.email, email)
  }
})

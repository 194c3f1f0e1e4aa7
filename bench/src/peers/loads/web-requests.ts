// A typical request of a web service: six queries, each of which needs the result of an earlier one.
// Every twentieth request also writes. Each request starts from a new event, as a real one does.

import { randomInt } from 'node:crypto'
import { setImmediate as nextEvent } from 'node:timers/promises'
import type { SqlClient } from '../clients/client.ts'
import {
  connectSql,
  createsTables,
  expectEqual,
  filler,
  generateRows,
  type StartWorkload,
} from './workload.ts'

const TEAMS = 50
const USERS_PER_TEAM = 20
const POSTS_PER_USER = 30
const PAGE_POSTS = 20
const REQUESTS_PER_WRITE = 20
/** With `dataBytes`, posts have a body, and 16 of them fill a page. */
const LARGE_POST = { bytes: 256, bodyBytes: 212 }

export interface WebRequestOptions {
  readonly callers: number
  /** A further caller that writes all the time, to a table that the requests read or to another. */
  readonly busyWriter?: 'same table' | 'other table'
}

/** The six queries of a request. */
export interface PageQueries {
  session(token: number): Promise<{ user_id: number } | undefined>
  user(id: number): Promise<{ id: number; team_id: number } | undefined>
  team(id: number): Promise<{ id: number } | undefined>
  countMembers(team: number): Promise<number | string | undefined>
  latestPosts(user: number, count: number): Promise<{ id: number }[]>
  post(id: number): Promise<{ likes: number } | undefined>
}

export function webRequests({ callers, busyWriter }: WebRequestOptions): StartWorkload {
  return async (context) => {
    const client = await connectSql(context)
    const queries = plainQueries(client, context.table)
    const site = new Site(client, context.table, context.dataBytes)
    await (createsTables(context) ? site.create() : site.resume())
    const write = busyWriter === 'same table' ? () => site.like() : () => site.log()
    return {
      callers: Array.from({ length: callers }, () => () => site.showPage(queries)),
      background: busyWriter ? [write] : [],
      // V8 needs thousands of writes to compile their path, as in a service that has run for a while.
      warmUp: [() => site.like()],
      verify: () => site.verify(),
    }
  }
}

function plainQueries({ query }: SqlClient, t: string): PageQueries {
  const first = async <T>(sql: string, key: number): Promise<T | undefined> =>
    (await query<T>(sql, [key]))[0]
  return {
    session: (token) => first(`SELECT user_id FROM ${t}_sessions WHERE token=?`, token),
    user: (id) => first(`SELECT id, team_id, name FROM ${t}_users WHERE id=?`, id),
    team: (id) => first(`SELECT id, name FROM ${t}_teams WHERE id=?`, id),
    countMembers: async (team) =>
      (await first<{ n: number }>(`SELECT count(*) AS n FROM ${t}_users WHERE team_id=?`, team))?.n,
    latestPosts: (user, count) =>
      query(
        `SELECT p.id, p.title, u.name FROM ${t}_posts p JOIN ${t}_users u ON u.id=p.user_id WHERE p.user_id=? ORDER BY p.id DESC LIMIT ?`,
        [user, count],
      ),
    post: (id) => first(`SELECT likes FROM ${t}_posts WHERE id=?`, id),
  }
}

export class Site {
  readonly #client: SqlClient
  readonly #prefix: string
  readonly #teams: number
  readonly #users: number
  readonly #bodyBytes: number
  #requests = 0
  /** The acknowledged likes of each user's latest post. */
  readonly #likes: number[]
  #likeCount = 0
  #logCount = 0

  constructor(client: SqlClient, prefix: string, dataBytes: number | undefined) {
    this.#client = client
    this.#prefix = prefix
    const teamBytes = USERS_PER_TEAM * POSTS_PER_USER * LARGE_POST.bytes
    this.#teams = dataBytes ? Math.ceil(dataBytes / teamBytes) : TEAMS
    this.#users = this.#teams * USERS_PER_TEAM
    this.#bodyBytes = dataBytes ? LARGE_POST.bodyBytes : 0
    this.#likes = Array.from({ length: this.#users }, () => 0)
  }

  async create(): Promise<void> {
    const t = this.#prefix
    const client = this.#client
    const users = this.#users
    for (const sql of [
      `CREATE TABLE ${t}_sessions(token INTEGER PRIMARY KEY, user_id INTEGER)`,
      `CREATE TABLE ${t}_users(id INTEGER PRIMARY KEY, team_id INTEGER, name TEXT)`,
      `CREATE TABLE ${t}_teams(id INTEGER PRIMARY KEY, name TEXT)`,
      `CREATE TABLE ${t}_posts(id INTEGER PRIMARY KEY, user_id INTEGER, likes INTEGER, title TEXT, body TEXT)`,
      `CREATE TABLE ${t}_log(id INTEGER PRIMARY KEY)`,
      `CREATE INDEX ${t}_users_of_team ON ${t}_users(team_id)`,
      `CREATE INDEX ${t}_posts_of_user ON ${t}_posts(user_id, id)`,
    ])
      await client.execute(sql)
    await generateRows(client, `${t}_sessions`, users, `i, ${users - 1}-i`)
    await generateRows(client, `${t}_users`, users, `i, i%${this.#teams}, 'user ' || i`)
    await generateRows(client, `${t}_teams`, this.#teams, "i, 'team ' || i")
    const post = `i, i/${POSTS_PER_USER}, 0, 'the title of post ' || i, ${filler(this.#bodyBytes)}`
    await generateRows(client, `${t}_posts`, users * POSTS_PER_USER, post)
  }

  /** Continues with the likes of the process before a restart, which has verified them. */
  async resume(): Promise<void> {
    this.#likeCount = await this.#client.aggregate(`${this.#prefix}_posts`, 'sum(likes)')
  }

  async showPage(queries: PageQueries): Promise<void> {
    await nextEvent()
    const request = ++this.#requests
    const session = await queries.session(randomInt(this.#users))
    const user = await queries.user(session!.user_id)
    const team = await queries.team(user!.team_id)
    const members = await queries.countMembers(team!.id)
    const posts = await queries.latestPosts(user!.id, PAGE_POSTS)
    const acknowledged = this.#likes[user!.id]!
    const post = await queries.post(posts[0]!.id)
    expectEqual('the size of a team', Number(members), USERS_PER_TEAM)
    expectEqual('the number of posts', posts.length, PAGE_POSTS)
    if (post!.likes < acknowledged) throw new Error('a read has missed an acknowledged like')
    if (request % REQUESTS_PER_WRITE === 0) await this.like()
  }

  async like(): Promise<void> {
    const user = this.#likeCount++ % this.#users
    const latestPost = (user + 1) * POSTS_PER_USER - 1
    await this.#client.execute(`UPDATE ${this.#prefix}_posts SET likes=likes+1 WHERE id=?`, [
      latestPost,
    ])
    this.#likes[user]!++
  }

  async log(): Promise<void> {
    await this.#client.execute(`INSERT INTO ${this.#prefix}_log VALUES(?)`, [this.#logCount++])
  }

  async verify(): Promise<void> {
    const likes = await this.#client.aggregate(`${this.#prefix}_posts`, 'sum(likes)')
    expectEqual('the sum of likes', likes, this.#likeCount)
    expectEqual(
      'the length of the log',
      await this.#client.count(`${this.#prefix}_log`),
      this.#logCount,
    )
  }
}

/**
 * Replicates the SQLite file of an application, without a change of its code:
 *
 * ```sh
 * QUORUMLITE_FILE=./app.db QUORUMLITE_DATA=./cluster QUORUMLITE_SECRET_FILE=./cluster.secret \
 *   QUORUMLITE_PEERS=app-0:4100,app-1:4100,app-2:4100 node --import quorumlite/register app.js
 * ```
 *
 * It exports nothing. docs/guides/existing-application.md has the settings and the limits.
 *
 * @module quorumlite/register
 */

import { Application } from './register/application.ts'
import { installHooks } from './register/hooks.ts'

installHooks(new Application())

// What run.mjs has started.

export const { GATEWAY, DATABASE, QUORUMLITE_TOKEN: TOKEN } = process.env

/** For the clients of libSQL. */
export const CONFIG = { url: `${GATEWAY}/d/${DATABASE}/`, authToken: TOKEN }

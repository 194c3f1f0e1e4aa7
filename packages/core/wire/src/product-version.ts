/** The version of all quorumlite packages. `npm run release` sets it. */
export const PRODUCT_VERSION = '0.8.0'

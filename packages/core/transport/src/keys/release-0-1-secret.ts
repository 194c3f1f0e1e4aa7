/**
 * Whether release 0.1 has generated this secret: 32 random bytes in base64url, with no prefix and no
 * checksum. Chosen phrases and truncated keys of that length are still refused.
 */
export function isSecretOfRelease01(text: string): boolean {
  const bytes = Buffer.from(text, 'base64url')
  if (bytes.length !== 32 || bytes.toString('base64url') !== text) return false
  const isVaried = /[a-z]/.test(text) && /[A-Z]/.test(text) && new Set(text).size >= 18
  return isVaried && !/^ql[sjta]_/.test(text)
}

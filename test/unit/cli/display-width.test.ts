import { createSeededRandom } from '@quorumlite/runtime'
import stringWidth from 'string-width'
import { expect, onTestFinished, test, vi } from 'vitest'
import { displayWidth } from '../../../packages/cli/src/rendering/display-width.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

test('the width of any text is that of its graphemes', () => {
  const random = createSeededRandom(SEED)
  const below = (limit: number) => Math.floor(random.next() * limit)
  const joining = ['\u200d', '\ufe0f', '\u20e3', '\u0301', '\u094d', '\u1100', '\u1161', '\uff9e']
  const special = [...joining, ...'1é日한ｶक❤👩🇩\u00ad\u0600\u001b\r\n'.match(/./gsu)]
  const character = () =>
    below(2) === 0 ? special[below(special.length)] : String.fromCharCode(below(0x10000))
  for (let i = 0; i < scaled(3_000, { nightly: 300_000 }); i++) {
    const text = Array.from({ length: 1 + below(4) }, character).join('')
    expect(displayWidth(text), JSON.stringify(text)).toBe(stringWidth(text))
  }
})

test('text of known letters is not split into graphemes', () => {
  expect(displayWidth('Café Москва 東京')).toBe(16)
  const segment = vi.spyOn(Intl.Segmenter.prototype, 'segment')
  onTestFinished(() => segment.mockRestore())
  expect(displayWidth('東京 Café')).toBe(9)
  expect(segment).not.toHaveBeenCalled()
})

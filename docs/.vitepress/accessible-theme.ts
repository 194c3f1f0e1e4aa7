// The default theme of VitePress nests controls in each other, which screen readers cannot present.
// This plugin of Vite corrects the roles in its templates. test/browser/site.test.ts checks the result.

import type { Plugin } from 'vitepress'

const CORRECTIONS: Record<string, [wrong: RegExp, right: string][]> = {
  // Each group is a button already, so the arrow within it becomes a decoration.
  'VPSidebarItem.vue': [
    [/role="button"\s+aria-label="toggle section"([^>]*)tabindex="0"/, 'aria-hidden="true"$1'],
  ],
  'VPLocalSearchBox.vue': [
    [/role="button"[^>]*aria-haspopup="listbox"/, 'role="dialog" aria-modal="true"'],
    // The link of a result is the option itself, and is named by its text.
    [/(:id="'localsearch-item-[^>]*role="option")\s*>\s*<a/, 'role="none"><a $1'],
    [/:aria-label="\[\.\.\.p\.titles.*"/, ''],
    // The keys at the bottom are pictures, and only an element with a role can have a label.
    [/<kbd :aria-label/g, '<kbd role="img" :aria-label'],
  ],
}

export const accessibleTheme: Plugin = {
  name: 'accessible-theme',
  enforce: 'pre',
  transform(source, id) {
    // The development server adds a version to the names of installed files.
    const file = /([^/]+\.vue)(\?v=\w+)?$/.exec(id)?.[1] ?? ''
    return CORRECTIONS[file]?.reduce((code, [wrong, right]) => {
      if (!wrong.test(code)) throw new Error(`${file} has changed, and no longer has ${wrong}.`)
      return code.replace(wrong, right)
    }, source)
  },
}

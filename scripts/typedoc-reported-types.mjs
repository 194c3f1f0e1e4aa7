// A TypeDoc plugin. typedoc-plugin-missing-exports adds a page for each type that the API mentions
// but does not export, even if only an internal option mentions it. This removes the pages of the
// types that the API report does not list.

import { readdirSync, readFileSync } from 'node:fs'
import { Converter } from 'typedoc'

const REPORT = new URL('../packages/quorumlite/api/', import.meta.url)

/** @param {import('typedoc').Application} application */
export function load(application) {
  const files = readdirSync(REPORT).map((name) => readFileSync(new URL(name, REPORT), 'utf8'))
  const reportedNames = new Set(files.join('\n').match(/\w+/g))
  application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    const moduleName = application.options.getValue('internalModule')
    for (const reflection of Object.values(project.reflections)) {
      if (reflection.parent?.name === moduleName && !reportedNames.has(reflection.name))
        project.removeReflection(reflection)
    }
  })
}

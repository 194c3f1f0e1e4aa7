<!-- Draws a block of Mermaid in the colours of the site, and again when the theme changes. -->
<script lang="ts">
/** Mermaid needs a new element id for each drawing. */
let drawings = 0
</script>

<script setup lang="ts">
import { useData } from 'vitepress'
import { onMounted, ref, watch } from 'vue'

/** `source` is encoded as a component of a URI. */
const props = defineProps<{ source: string }>()
const { isDark } = useData()
const svg = ref('')
const drawnDark = ref<boolean>()

async function draw(): Promise<void> {
  // Mermaid measures the labels, so their font has to be there first.
  const [{ default: mermaid }] = await Promise.all([import('mermaid'), document.fonts.ready])
  const darkMode = isDark.value
  const style = getComputedStyle(document.documentElement)
  const token = (name: string): string => style.getPropertyValue(`--vp-${name}`).trim()
  mermaid.initialize({
    startOnLoad: false,
    theme: 'base',
    fontFamily: token('font-family-base'),
    themeVariables: {
      darkMode,
      fontFamily: token('font-family-base'),
      fontSize: '14px',
      background: token('c-bg'),
      primaryColor: token('c-brand-soft'),
      primaryBorderColor: token('c-brand-3'),
      primaryTextColor: token('c-text-1'),
      lineColor: token('c-text-2'),
      clusterBkg: token('c-bg-soft'),
      clusterBorder: token('c-border'),
      titleColor: token('c-text-1'),
      edgeLabelBackground: token('c-bg'),
      noteBkgColor: token('c-bg-soft'),
      noteBorderColor: token('c-border'),
      noteTextColor: token('c-text-1'),
    },
  })
  svg.value = (await mermaid.render(`diagram-${drawings++}`, decodeURIComponent(props.source))).svg
  drawnDark.value = darkMode
}

onMounted(() => watch([isDark, () => props.source], draw, { immediate: true, flush: 'post' }))
</script>

<template>
  <figure class="diagram" tabindex="0" :aria-busy="drawnDark !== isDark" v-html="svg" />
</template>

<style>
.diagram {
  margin: 24px 0;
  padding: 20px;
  overflow-x: auto;
  border: 1px solid var(--vp-c-divider);
  border-radius: 12px;
}

/* On a phone, a diagram scrolls instead of shrinking until nobody can read it. */
.diagram svg {
  min-width: 560px;
  margin: auto;
}

.vp-doc .diagram p {
  margin: 0;
  line-height: inherit;
}
</style>

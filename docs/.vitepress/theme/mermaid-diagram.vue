<!-- Draws a block of Mermaid in the colours of the site, and again when the theme changes. -->
<script lang="ts">
/** Mermaid needs a new element id for each drawing. */
let drawings = 0
</script>

<script setup lang="ts">
import { useData } from 'vitepress'
import { computed, onMounted, ref, watch } from 'vue'

/** `source` is encoded as a component of a URI. */
const props = defineProps<{ source: string }>()
const { isDark } = useData()
const svg = ref('')
const drawnDark = ref<boolean>()
const naturalWidth = computed(() => /max-width: ([\d.]+px)/.exec(svg.value)?.[1])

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
    flowchart: { nodeSpacing: 32, padding: 12 },
    sequence: { mirrorActors: false, width: 110, height: 40, actorMargin: 32, diagramMarginX: 12 },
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
      actorLineColor: token('c-border'),
      labelBoxBorderColor: token('c-border'),
      labelBoxBkgColor: token('c-bg-soft'),
      signalColor: token('c-text-2'),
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
  <figure
    class="diagram"
    tabindex="0"
    :style="{ '--natural-width': naturalWidth }"
    :aria-busy="drawnDark !== isDark"
    v-html="svg"
  />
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
  min-width: calc(var(--natural-width) * 0.6);
  margin: auto;
}

@media (max-width: 639px) {
  .diagram {
    margin-inline: -24px;
    padding-inline: 8px;
    border-inline: 0;
    border-radius: 0;
  }
}

.diagram :is(rect.actor, rect.note, .node rect, .cluster rect) {
  rx: 7px;
  ry: 7px;
}

/* An outline in the colour of the page keeps other lines out of the text of a message. */
.diagram :is(.messageText, .loopText, .loopText > tspan) {
  paint-order: stroke;
  stroke: var(--vp-c-bg) !important;
  stroke-width: 6px;
  stroke-linejoin: round;
}

.vp-doc .diagram p {
  margin: 0;
  line-height: inherit;
}
</style>

import '@fontsource-variable/inter'
import '@fontsource-variable/jetbrains-mono'
import { onContentUpdated, type Theme } from 'vitepress'
import DefaultTheme from 'vitepress/theme-without-fonts'
import { h } from 'vue'
import ClusterPicture from './cluster-picture.vue'
import MermaidDiagram from './mermaid-diagram.vue'
import './style.css'

export default {
  extends: DefaultTheme,
  Layout: {
    setup() {
      onContentUpdated(hideNestedButtons)
      return () => h(DefaultTheme.Layout, null, { 'home-hero-image': () => h(ClusterPicture) })
    },
  },
  enhanceApp({ app }) {
    app.component('MermaidDiagram', MermaidDiagram)
  },
} satisfies Theme

/**
 * The default theme makes a button of each group of the sidebar, and another one of the arrow within
 * it. Screen readers cannot present a button in a button, so the arrow becomes a decoration.
 */
function hideNestedButtons(): void {
  for (const arrow of document.querySelectorAll('.VPSidebarItem > [role=button] > .caret')) {
    arrow.removeAttribute('tabindex')
    arrow.setAttribute('aria-hidden', 'true')
  }
}

<script>
import mermaidUrl from '@mermaid-js/tiny/dist/mermaid.tiny.js?url'

let mermaid
let renderings = 0

// Mermaid is large, so only pages with a diagram load it. This build of it is a classic script, not a module.
function loadMermaid() {
  return (mermaid ??= new Promise((resolve, reject) => {
    const script = document.createElement('script')
    script.src = mermaidUrl
    script.onload = () => resolve(window.mermaid)
    script.onerror = reject
    document.head.append(script)
  }))
}
</script>

<script setup>
import { useData } from 'vitepress'
import { onMounted, ref, watch } from 'vue'

const props = defineProps({ source: String })
const { isDark } = useData()
const svg = ref()

async function render() {
  const { initialize, render } = await loadMermaid()
  initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' })
  svg.value = (await render(`diagram-${renderings++}`, props.source)).svg
}

onMounted(render)
watch([isDark, () => props.source], render)
</script>

<template>
  <div v-if="svg" class="diagram" v-html="svg" />
  <pre v-else class="diagram">{{ source }}</pre>
</template>

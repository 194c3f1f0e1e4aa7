<!-- The picture of the home page: one of three machines is lost, and a write still commits. -->
<script setup lang="ts">
const machines = [
  { x: 125, y: 10, state: 'leader' },
  { x: 10, y: 210, state: 'follower' },
  { x: 240, y: 210, state: 'lost' },
]
</script>

<template>
  <svg
    class="cluster"
    viewBox="0 0 420 340"
    role="img"
    aria-label="Three machines run your code and SQLite. One is lost, and the other two still commit."
  >
    <path class="link" d="M180 130C180 175 95 165 95 210" />
    <path class="link lost" d="M240 130C240 175 325 165 325 210" />
    <text class="note" x="118" y="160" text-anchor="end">each commit</text>
    <g
      v-for="{ x, y, state } in machines"
      :key="state"
      :class="state"
      :transform="`translate(${x} ${y})`"
    >
      <rect class="machine" width="170" height="120" rx="14" />
      <circle cx="21" cy="22" r="4" />
      <text class="state" x="33" y="26">{{ state }}</text>
      <rect class="code" x="12" y="40" width="146" height="31" rx="7" />
      <text x="85" y="60" text-anchor="middle">your code</text>
      <rect class="data" x="12" y="77" width="146" height="31" rx="7" />
      <text class="engine" x="85" y="97" text-anchor="middle">SQLite</text>
    </g>
  </svg>
</template>

<style scoped>
.cluster {
  width: 100%;
  max-width: 440px;
}
text {
  fill: var(--vp-c-text-1);
  font-size: 13px;
  font-weight: 500;
}
.note,
.state,
.lost text {
  fill: var(--vp-c-text-2);
}
.note,
.state {
  font: 12px var(--vp-font-family-mono);
}
.link {
  fill: none;
  stroke: var(--vp-c-brand-3);
  stroke-width: 2;
}
.machine {
  fill: var(--vp-c-bg-elv);
  stroke: var(--vp-c-border);
}
.leader .machine {
  stroke: var(--vp-c-brand-3);
  stroke-width: 2;
}
.link.lost,
.lost .machine {
  fill: none;
  stroke: var(--vp-c-border);
  stroke-dasharray: 5 5;
}
circle {
  fill: var(--vp-c-green-1);
}
.lost circle {
  fill: var(--vp-c-red-1);
}
.code,
.lost .data {
  fill: var(--vp-c-default-soft);
}
.data {
  fill: var(--vp-c-brand-3);
}
g:not(.lost) > .engine {
  fill: #fff;
}
</style>

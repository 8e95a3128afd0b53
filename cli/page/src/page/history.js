/* Time travel: the decisions of the controllers, and the cluster after each of them. */

const past = { nodes: {}, partitions: {} }
let pastMatrix, steps = [], current = 0

views.history = {
  async show(time) {
    pastMatrix ??= new Matrix($('past'), past, false, $('past-internal'))
    steps = await get(`history?internal=${$('past-internal').checked}`) ?? []
    if (view !== 'history' || !steps.length) return
    $('moment').max = steps.length - 1
    $('decisions').replaceChildren(...steps.map(decision).reverse())
    const wanted = time ? steps.findIndex((step) => step.at_ms >= Number(time)) : -1
    travel(wanted < 0 ? steps.length - 1 : wanted)
  },
  hide() {},
}

function decision({ at_ms: at, offset, words }, index) {
  const time = make('time', { title: `offset ${offset} of the metadata log` }, clock(at))
  const lines = words.map((text) => make('p', {}, text))
  if (lines.length > 8) lines.push(make('details', {}, make('summary', {}, `${lines.length - 6} more`), ...lines.splice(6)))
  const entry = make('li', { onclick: () => travel(index) }, time, make('div', {}, ...lines))
  if (!words.length) entry.append(make('p', {}, 'the log begins'))
  return entry
}

const clock = (at) => at ? `${new Date(at).toLocaleTimeString('en-GB')}.${String(at % 1000).padStart(3, '0')}` : ''

/** Shows the cluster after this decision. */
function travel(index) {
  current = Math.max(0, Math.min(index, steps.length - 1))
  Object.assign(past, { nodes: {}, partitions: {} })
  for (const { changes } of steps.slice(0, current + 1)) if (changes) apply(past, changes)
  pastMatrix.draw()
  $('moment').value = current
  $('when').textContent = `${clock(steps[current].at_ms)}, decision ${current + 1} of ${steps.length}`
  $('earlier').disabled = current === 0
  $('later').disabled = current === steps.length - 1
  const entries = [...$('decisions').children].reverse()
  entries.forEach((entry, index) => {
    markCurrent(entry, index === current)
    entry.classList.toggle('future', index > current)
  })
  entries[current].scrollIntoView({ block: 'nearest' })
}

$('past-internal').onchange = route
$('earlier').onclick = () => travel(current - 1)
$('later').onclick = () => travel(current + 1)
$('moment').oninput = () => travel(Number($('moment').value))
addEventListener('keydown', ({ key, target }) => {
  if (view !== 'history' || target === $('moment') || target.type === 'search') return
  if (key === 'ArrowLeft') travel(current - 1)
  if (key === 'ArrowRight') travel(current + 1)
})

/* The events of the server, and everything around the matrix. */

const cluster = { nodes: {}, partitions: {}, controller: null, problem: null }
const matrix = new Matrix($('matrix'), cluster, true, $('internal'))
let events, server, load

function connect() {
  events?.close()
  events = new EventSource('events')
  const on = (name, handle) => events.addEventListener(name, (event) => handle(JSON.parse(event.data)))
  on('hello', begin)
  on('change', change)
  on('story', tell)
  on('load', showLoad)
  on('samples', (samples) => { addSamples(samples); showCounts(samples); drawChart() })
  events.onerror = () => showHealth('dead', 'kraft does not answer')
}

function begin(hello) {
  // Another server has another token.
  if (server && server !== hello.server) location.reload()
  server = hello.server
  document.body.classList.toggle('remote', !hello.local)
  $('address').textContent = hello.bootstrap.join(',')
  $('load').hidden = !hello.bootstrap.length // controllers alone take no records
  Object.assign(cluster, { nodes: {}, partitions: {}, controller: null, problem: null })
  $('story').replaceChildren()
}

function change(changes) {
  if (!changes) return
  apply(cluster, changes)
  $('internal-label').hidden = !Object.values(cluster.partitions).some(({ internal }) => internal)
  $('heal').hidden = !cluster.faults.length && !Object.values(cluster.nodes).some(({ state }) => state === 'paused')
  $('heal').title = cluster.faults.join('\n')
  matrix.draw()
  drawTopics()
  drawStuck()
  judge()
}

/** What `kraft health` says about stuck clients. Unchanged texts stay, so that a command can be selected. */
function drawStuck() {
  const shown = JSON.stringify(cluster.stuck)
  if (shown === drawStuck.shown) return
  drawStuck.shown = shown
  $('stuck').hidden = !cluster.stuck.length
  $('stuck').replaceChildren(...cluster.stuck.map(({ what, next }) => make('li', {}, make('b', {}, what), make('br', {}), `Next: ${next}`)))
}

/** The state of the cluster in a few words. */
function judge() {
  const all = Object.values(cluster.partitions)
  const leaderless = all.filter(({ leader }) => leader === null || isDown(cluster.nodes[leader])).length
  const late = all.filter(({ replicas, isr }) => isr.length < replicas.length).length
  const down = Object.values(cluster.nodes).filter(isDown).length
  if (cluster.problem) showHealth('dead', cluster.problem)
  else if (leaderless) showHealth('dead', `${count(leaderless, 'partition')} without a leader`)
  else if (cluster.stuck.length) showHealth('dead', `${count(cluster.stuck.length, 'problem')} for clients`)
  else if (late) showHealth('late', `${late} of ${count(all.length, 'partition')} wait for a replica`)
  else if (down) showHealth('late', `${count(down, 'node')} down`)
  else showHealth('', all.length ? 'all partitions are in sync' : 'all nodes run')
}

function showHealth(kind, text) {
  $('health').className = kind
  $('health').textContent = text
}

function tell(sentences) {
  for (const { at_ms: at, kind, text, after_ms: after } of sentences) {
    // A partition's name stays in one line.
    const words = text.split(/(\S+-\d+)/).map((part, index) => index % 2 ? make('span', { className: 'name' }, part) : part)
    const sentence = make('p', {}, ...words)
    if (after !== null) sentence.append(make('span', { className: 'after' }, ', after ', make('b', {}, duration(Math.round(after)))))
    const time = make('time', {}, new Date(at).toLocaleTimeString('en-GB'))
    const then = make('a', { href: link('history', at), title: 'What the controllers decided' }, time)
    $('story').prepend(make('li', { className: `${kind} fresh` }, then, sentence))
    if (kind === 'fault' && chart.began) chart.marks.push({ at, text })
  }
  while ($('story').childElementCount > 100) $('story').lastElementChild.remove()
}

/** The load has begun, ended, or is checked. */
function showLoad(state) {
  load = state
  const runs = load?.phase === 'running'
  if (runs && chart.began !== load.began_ms) beginChart(load.began_ms)
  $('invitation').hidden = Boolean(load) && load.phase !== 'starting'
  $('toggle').textContent = runs ? 'Stop' : load?.phase === 'checking' ? 'Reading all again …' : 'Start the load'
  $('toggle').classList.toggle('on', runs)
  $('toggle').disabled = load?.phase === 'starting' || load?.phase === 'checking'
  if (load?.began_ms) showCounts(load)
  if (load?.problem) notify(`The load has ended: ${load.problem}`)
}

function showCounts({ phase, lost, acknowledged, received }) {
  const waited = longestWait()
  $('result').hidden = false
  $('lost').textContent = `lost: ${number(lost)}`
  $('lost').classList.toggle('dead', lost > 0)
  $('counts').textContent = phase === 'ended'
    ? `${number(acknowledged)} records acknowledged, and all of them read again`
    : `${number(acknowledged)} acknowledged, ${number(received)} read back, longest wait ${duration(waited)}`
}

$('toggle').onclick = () => post(load?.phase === 'running' ? 'load/stop' : 'load/start')
$('heal').onclick = () => post('heal')
$('internal').onchange = () => matrix.draw()
$('address').onclick = async () => {
  await navigator.clipboard.writeText($('address').textContent)
  notify('The bootstrap servers are copied.')
}
// A page that nobody sees costs nothing. The load runs only while there is a page.
document.onvisibilitychange = () => {
  if (document.hidden && load?.phase !== 'running') events.close()
  if (!document.hidden && events.readyState === EventSource.CLOSED) connect()
  if (!document.hidden && view === 'groups') refreshGroups()
}
onresize = drawChart
route()
connect()

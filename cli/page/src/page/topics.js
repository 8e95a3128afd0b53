/* The view of a topic: its messages, partitions and configuration. */

const PARTS = { messages: 'Messages', partitions: 'Partitions', configuration: 'Configuration' }
const MEGA = 1024 * 1024
const size = (bytes) => bytes < 1024 ? `${bytes} B` : bytes < MEGA ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / MEGA).toFixed(1)} MiB`
let chosenTopic = null

views.topics = {
  show(name, part) {
    const first = matrix.topics().find(([topic]) => topic !== 'kraft-load') ?? matrix.topics()[0]
    if (!name && first) return location.replace(link('topics', first[0]))
    chosenTopic = name
    drawTopics()
    openTopic(name, PARTS[part] ? part : 'messages')
  },
  hide: closeMessages,
}

/** The list; called for every change of the cluster. */
function drawTopics() {
  if (view !== 'topics') return
  const items = matrix.topics().map(([topic, partitions]) => [topic, count(partitions, 'partition'), link('topics', topic)])
  drawList($('topic-list'), items, chosenTopic, 'There are no topics yet.')
  if (!chosenTopic && items.length) route()
}

async function openTopic(name, part) {
  closeMessages()
  if (!name) return $('topic').replaceChildren()
  const tabs = Object.entries(PARTS).map(([key, text]) => {
    const tab = make('a', { href: link('topics', name, key) }, text)
    markCurrent(tab, key === part)
    return tab
  })
  const summary = make('p', { className: 'summary' })
  const content = make('div', { className: 'content' })
  $('topic').replaceChildren(make('h2', {}, name), summary, make('div', { className: 'tabs' }, ...tabs), content)
  const offer = part === 'messages' ? openMessages(name, content) : () => {}
  const topic = await get(address('topics', name))
  if (!topic || !summary.isConnected) return
  summary.textContent = summarize(topic)
  offer(topic.partitions)
  if (part === 'partitions') content.append(partitionTable(topic))
  if (part === 'configuration') content.append(...configuration(topic))
}

function summarize({ partitions }) {
  const sum = (value) => partitions.reduce((all, partition) => all + (value(partition) ?? 0), 0)
  const records = sum(({ first, end }) => end - first)
  const replicas = Math.max(...partitions.map((partition) => partition.replicas.length))
  return `${count(records, 'record')}, ${size(sum(({ bytes }) => bytes))}, ${count(partitions.length, 'partition')} with ${count(replicas, 'replica')} each`
}

function partitionTable({ partitions }) {
  const rows = partitions.map(({ partition, leader, replicas, isr, first, end, bytes }) => [
    partition, leader, replicas.join(', '), isr.toSorted().join(', '),
    first === null ? null : number(first), end === null ? null : number(end), bytes === null ? null : size(bytes),
  ])
  return table(['Partition', 'Leader', 'Replicas', 'In sync', 'First offset', 'Next offset', 'Size'], rows)
}

const SOURCES = { 'dynamic-topic': 'this topic', 'dynamic-default': 'all brokers', 'dynamic-broker': 'its broker', static: 'the file of its broker' }

/** Values that were set come first; the defaults follow. */
function configuration({ configs }) {
  const rows = (list) => table(['Key', 'Value', 'From'], list.map(({ name, value, source }) => [name, value, SOURCES[source] ?? source]))
  const changed = configs.filter(({ source }) => source !== 'default')
  const others = configs.filter(({ source }) => source === 'default')
  const none = make('p', { className: 'empty' }, 'Every key has its default value.')
  const defaults = make('details', { open: !changed.length }, make('summary', {}, count(others.length, 'default')), rows(others))
  return [changed.length ? rows(changed) : none, defaults]
}

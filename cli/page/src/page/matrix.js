/* Nodes and partitions. Every broker is a column; a partition has the same place in each of them. */

const MANY = 30 // partitions of a topic: their tiles are small, and have no numbers
const WIDE = 8 // brokers: their cards wrap, and their columns are narrow
const MOST = { rows: 40, tiles: 6000 } // with more, a change takes the browser too long

const isDown = (node) => !node || !['running', 'paused', 'starting', 'stopping'].includes(node.state)
const isIdle = (node) => !isDown(node) && (node.state !== 'running' || Boolean(node.network))
const NETWORK = [['', 'network'], ['cut', 'cut off from other nodes'], ['silent', 'cut off from clients, too'], ['200', '200 ms slower'], ['2000', '2 s slower'], ['works', 'works again']]

/** Takes over what has changed; `null` is gone. */
function apply(cluster, changes) {
  for (const part of ['nodes', 'partitions']) {
    for (const [key, value] of Object.entries(changes[part] ?? {})) {
      if (value) cluster[part][key] = value
      else delete cluster[part][key]
    }
  }
  cluster.controller = changes.controller
  cluster.faults = changes.faults
  cluster.problem = changes.problem
  cluster.stuck = changes.stuck
}

class Matrix {
  shape = '' // what the elements below were made for
  cards = new Map() // by node
  columns = new Map() // by broker: its cells
  tiles = []

  /** `hasFaults`: with buttons that kill, pause and restart nodes. `internal`: the checkbox for such topics. */
  constructor(root, cluster, hasFaults, internal) {
    Object.assign(this, { root, cluster, hasFaults, internal })
    this.filter = make('input', { type: 'search', placeholder: 'Filter', ariaLabel: 'Filter the rows', oninput: () => this.draw() })
    this.note = make('span', {})
    this.narrow = make('div', { className: 'tools narrow', hidden: true }, this.filter, this.note)
    root.before(this.narrow)
  }

  draw() {
    const { nodes } = this.cluster
    const ids = Object.keys(nodes).map(Number).sort((one, other) => one - other)
    const brokers = ids.filter((id) => nodes[id].broker)
    const controllers = ids.filter((id) => !nodes[id].broker)
    const both = brokers.filter((id) => nodes[id].controller)
    const topics = this.fitting(brokers.length)
    const shape = JSON.stringify([brokers, controllers, both, topics])
    if (shape !== this.shape) {
      this.shape = shape
      this.build(brokers, controllers, topics, both.length ? 'Nodes' : 'Brokers')
    }
    for (const [id, card] of this.cards) this.updateCard(card, id)
    for (const [id, cells] of this.columns) {
      for (const cell of cells) {
        cell.classList.toggle('dead', isDown(nodes[id]))
        cell.classList.toggle('late', isIdle(nodes[id]))
      }
    }
    for (const tile of this.tiles) this.updateTile(tile)
  }

  /** [name, number of partitions] */
  topics() {
    const topics = new Map()
    for (const [place, { internal }] of Object.entries(this.cluster.partitions)) {
      const topic = place.slice(0, place.lastIndexOf('/'))
      if (!internal || this.internal.checked) topics.set(topic, (topics.get(topic) ?? 0) + 1)
    }
    return [...topics].sort()
  }

  /** The topics that get a row. If not all fit, those with a replica out of sync come first. */
  fitting(columns) {
    const all = this.topics()
    const matching = all.filter(([topic]) => topic.includes(this.filter.value.trim()))
    const total = (topics) => topics.reduce((sum, [, partitions]) => sum + partitions, 0)
    let room = Math.ceil(MOST.tiles / (columns || 1))
    this.narrow.hidden = !this.filter.value && all.length <= MOST.rows && total(all) <= room
    if (this.narrow.hidden) return all
    const late = Object.entries(this.cluster.partitions).filter(([, { replicas, isr }]) => isr.length < replicas.length)
    const troubled = new Set(late.map(([place]) => place.slice(0, place.lastIndexOf('/'))))
    const shown = []
    for (const [topic, partitions] of matching.sort(([one], [other]) => troubled.has(other) - troubled.has(one)).slice(0, MOST.rows)) {
      if (room > 0) shown.push([topic, Math.min(partitions, room)])
      room -= partitions
    }
    this.note.textContent = `${shown.length} of ${count(all.length, 'topic')}, ${number(total(shown))} of ${count(total(all), 'partition')}; topics that are out of sync come first`
    return shown
  }

  build(brokers, controllers, topics, title) {
    this.cards = new Map()
    this.columns = new Map(brokers.map((id) => [id, []]))
    this.tiles = []
    const count = Math.max(brokers.length, controllers.length)
    const row = (kind, label, cells) => {
      const line = make('div', { className: 'cells' }, ...cells)
      line.style.setProperty('--columns', count)
      return make('div', { className: `row ${kind}` }, make('div', { className: 'label' }, label), line)
    }
    const card = (id) => {
      const card = this.makeCard(id)
      this.cards.set(id, card)
      this.columns.get(id)?.push(card.element)
      return card.element
    }
    const rows = []
    if (controllers.length) rows.push(row('controllers', 'Controllers', controllers.map(card)))
    if (brokers.length) rows.push(row('brokers', title, brokers.map(card)))
    const isWide = this.root.classList.toggle('wide', brokers.length > WIDE)
    if (isWide && topics.length) rows.push(row('topic ids', '', brokers.map((id) => make('div', {}, String(id)))))
    for (const [topic, partitions] of topics) {
      const name = make('a', { href: link('topics', topic) }, topic)
      rows.push(row('topic', name, brokers.map((broker) => this.makeCell(broker, topic, partitions))))
    }
    if (brokers.length && !topics.length && this.hasFaults && this.narrow.hidden) {
      const command = make('code', {}, 'kraft topics create orders --partitions 6')
      rows.push(make('p', { className: 'empty' }, 'There are no topics yet. Start the load below, or type ', command))
    }
    this.root.classList.toggle('bare', !topics.length)
    this.root.replaceChildren(...rows)
  }

  /** The partitions of a topic on a broker. */
  makeCell(broker, topic, partitions) {
    const cell = make('div', { className: partitions > MANY ? 'tiles many' : 'tiles' })
    for (let index = 0; index < partitions; index++) {
      const element = make('i', {}, String(index))
      this.tiles.push({ element, broker, topic, index })
      cell.append(element)
    }
    this.columns.get(broker).push(cell)
    return cell
  }

  makeCard(id) {
    const { broker, controller, address } = this.cluster.nodes[id]
    const role = broker ? (controller ? 'Node' : 'Broker') : 'Controller'
    const active = make('span', { className: 'active', title: 'It decides who leads' }, 'active')
    const state = make('div', { className: 'state' })
    const port = make('span', { className: 'port', title: address }, address.replace(/^127\.0\.0\.1/, ''))
    const name = make('div', { className: 'name' }, make('i', { className: 'dot' }), make('b', {}, `${role} ${id}`), active, port)
    const element = make('div', { className: 'node' }, name, state)
    element.dataset.node = id
    return { element, active, state, ...(this.hasFaults && this.makeFaults(id, element)) }
  }

  makeFaults(id, element) {
    const button = (title, fault) => make('button', { title, onclick: () => post(`nodes/${id}/${fault()}`) })
    const kill = button('The process ends at once, as in a crash', () => $('hold').checked ? 'hold' : 'kill')
    const pause = button('The process keeps its connections, and does nothing', () => this.cluster.nodes[id].state === 'paused' ? 'resume' : 'pause')
    const restart = button('An orderly stop and a start', () => 'restart')
    kill.className = 'kill'
    kill.textContent = 'kill -9'
    const network = choose(...NETWORK)
    network.title = 'What arrives at this node'
    network.onchange = () => {
      post(`nodes/${id}/network/${network.value}`)
      network.value = ''
    }
    element.append(make('div', { className: 'faults fault' }, kill, pause, restart, network))
    return { kill, pause, restart, network }
  }

  updateCard({ element, active, state, kill, pause, restart, network }, id) {
    const node = this.cluster.nodes[id]
    const down = isDown(node)
    element.classList.toggle('dead', down)
    element.classList.toggle('late', isIdle(node))
    active.hidden = this.cluster.controller !== id || down
    const ended = node.exit ? node.exit[1].replace('killed by signal 9', 'killed').replace('exit code 0', 'stopped') : ''
    const restarts = node.restarts ? `, ${count(node.restarts, 'restart')}` : ''
    state.textContent = state.title = {
      running: node.network ?? `running${restarts}`,
      restarting: `${ended}, starts again`,
      held: `${ended}, stays down`,
      down: ended || 'down',
    }[node.state] ?? node.state
    if (!kill) return
    kill.disabled = pause.disabled = down
    pause.textContent = node.state === 'paused' ? 'resume' : 'pause'
    restart.textContent = down ? 'start' : 'restart'
    network.lastElementChild.hidden = !node.network
  }

  updateTile({ element, broker, topic, index }) {
    const partition = this.cluster.partitions[`${topic}/${index}`]
    if (!partition) return
    const [kind, text] = this.role(partition, broker)
    const isNew = kind === 'lead' && element.className && !element.classList.contains('lead')
    if (!element.classList.contains(kind)) element.className = `tile ${kind}${isNew ? ' new' : ''}`
    element.title = `${topic}-${index}: ${text}`
  }

  role({ leader, replicas, isr }, broker) {
    if (!replicas.includes(broker)) return ['none', `no replica on broker ${broker}`]
    if (isDown(this.cluster.nodes[broker])) return ['dead', `broker ${broker} is down`]
    if (leader === broker) return ['lead', `broker ${broker} leads`]
    return isr.includes(broker) ? ['sync', `broker ${broker} is in sync`] : ['late', `broker ${broker} is out of sync`]
  }
}

/* Nodes and partitions. Every broker is a column; a partition has the same place in each of them. */

const MANY = 30 // partitions of a topic: their tiles are small, and have no numbers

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
}

class Matrix {
  shape = '' // what the elements below were made for
  cards = new Map() // by node
  columns = new Map() // by broker: its cells
  tiles = []

  /** `hasFaults`: with buttons that kill, pause and restart nodes. */
  constructor(root, cluster, hasFaults) {
    Object.assign(this, { root, cluster, hasFaults })
  }

  draw() {
    const { nodes } = this.cluster
    const ids = Object.keys(nodes).map(Number).sort((one, other) => one - other)
    const brokers = ids.filter((id) => nodes[id].broker)
    const controllers = ids.filter((id) => !nodes[id].broker)
    const both = brokers.filter((id) => nodes[id].controller)
    const topics = this.topics()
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
      if (!internal || $('internal').checked) topics.set(topic, (topics.get(topic) ?? 0) + 1)
    }
    return [...topics].sort()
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
    for (const [topic, partitions] of topics) {
      const name = make('a', { href: link('topics', topic) }, topic)
      rows.push(row('topic', name, brokers.map((broker) => this.makeCell(broker, topic, partitions))))
    }
    if (brokers.length && !topics.length && this.hasFaults) {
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

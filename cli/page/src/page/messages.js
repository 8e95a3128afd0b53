/* The messages of a topic: the newest first, and new ones as they arrive. */

const PAGE = 100
const KEPT = 200
let following // the stream of new messages

function closeMessages() {
  following?.close()
  following = null
}

/** Returns a function that offers the topic's partitions, when they are known. */
function openMessages(topic, content) {
  const partition = choose(['', 'all partitions'])
  const where = choose(['', 'newest messages'], ['offset', 'from offset'], ['time', 'from time'])
  const from = make('input', { hidden: true })
  const live = make('input', { type: 'checkbox', checked: true })
  const note = make('span', { className: 'note' })
  const write = make('button', { className: 'changes' }, 'Write a message')
  const form = writeForm(topic, partition)
  const list = make('div', { className: 'messages' })
  write.onclick = () => { form.hidden = !form.hidden; form.elements.value.focus() }
  const older = make('button', { hidden: true }, 'Older messages')
  const newer = make('button', { hidden: true }, 'Newer messages')
  content.append(
    make('div', { className: 'tools' }, partition, where, from, make('label', {}, live, 'live'), note, write),
    form, newer, list, older)

  const markFates = markAborted(topic, list)
  // By row: the partition and the offset.
  const seen = new Map()
  const ids = new Set()
  const show = (messages, areOlder) => {
    const fresh = messages.filter(({ partition, offset }) => !ids.has(`${partition}:${offset}`))
    const rows = fresh.map((message) => messageRow(topic, message))
    fresh.forEach(({ partition, offset }, at) => seen.set(rows[at], [partition, offset]) && ids.add(`${partition}:${offset}`))
    list[areOlder ? 'append' : 'prepend'](...rows)
    while (live.checked && seen.size > KEPT) {
      ids.delete(seen.get(list.lastChild).join(':'))
      seen.delete(list.lastChild)
      list.lastChild.remove()
      older.hidden = false
    }
    note.textContent = seen.size ? '' : live.checked ? 'no messages yet' : 'no messages'
    markFates()
  }
  let round = 0
  const read = async (goesOn) => {
    const query = new URLSearchParams({ partition: partition.value })
    if (where.value === 'offset') query.set('offset', Number(from.value) || 0)
    if (where.value === 'time') query.set('time', from.value ? new Date(from.value).getTime() : 0)
    const edges = new Map()
    for (const [index, offset] of goesOn ? seen.values() : []) edges.set(index, Math[where.value ? 'max' : 'min'](offset, edges.get(index) ?? offset))
    query.set('shown', [...edges].map((edge) => edge.join(':')).join(','))
    const asked = round
    const messages = await get(`${address('topics', topic, 'messages')}?${query}`)
    if (!messages || asked !== round) return
    Object.assign(where.value ? newer : older, { hidden: messages.length < PAGE })
    show(messages, !where.value)
  }
  older.onclick = newer.onclick = () => {
    live.checked = false
    closeMessages()
    read(true)
  }
  const clear = () => {
    round += 1
    older.hidden = newer.hidden = true
    ids.clear()
    seen.clear()
    list.replaceChildren()
  }
  const begin = () => {
    closeMessages()
    clear()
    if (!live.checked) return read()
    following = new EventSource(`${address('topics', topic, 'live')}?partition=${partition.value}`)
    // The first event says that nothing is missed from now on.
    following.addEventListener('begin', () => read())
    following.addEventListener('problem', ({ data }) => { closeMessages(); notify(JSON.parse(data)) })
    following.addEventListener('messages', ({ data }) => {
      const [arrived, newest] = JSON.parse(data)
      // Older rows would be behind a gap.
      if (arrived > newest.length) {
        clear()
        older.hidden = false
      }
      show(newest)
      if (arrived > newest.length) note.textContent = `${number(arrived * 5)} a second; only some are shown`
    })
  }
  live.onchange = partition.onchange = begin
  where.onchange = () => {
    Object.assign(from, { hidden: !where.value, type: where.value === 'time' ? 'datetime-local' : 'number', min: 0, step: 1, value: '' })
    live.checked = !where.value
    if (where.value) from.focus()
    begin()
  }
  from.onchange = begin
  begin()
  return (partitions) => partition.append(...options(...partitions.map(({ partition }) => [partition, `partition ${partition}`])))
}

function writeForm(topic, partition) {
  const key = make('input', { name: 'key', placeholder: 'key (optional)' })
  const value = make('textarea', { name: 'value', rows: 3, placeholder: 'value' })
  const headers = make('div', { className: 'headers' })
  const addHeader = () => {
    const name = make('input', { placeholder: 'header' })
    headers.append(make('div', {}, name, make('input', { placeholder: 'its value' })))
    name.focus()
  }
  const more = make('button', { type: 'button', className: 'quiet', onclick: addHeader }, 'Add a header')
  const tombstone = make('input', { type: 'checkbox', onchange: () => { value.disabled = tombstone.checked } })
  const send = make('div', {}, make('button', { className: 'main' }, 'Send'), more, make('label', {}, tombstone, 'tombstone'))
  const form = make('form', { hidden: true }, key, value, headers, send)
  form.onsubmit = async (event) => {
    event.preventDefault()
    const named = [...headers.children].map((header) => [...header.children].map((input) => input.value)).filter(([name]) => name)
    const message = { key: key.value || null, value: tombstone.checked ? null : value.value, headers: named, partition: partition.value ? Number(partition.value) : null }
    if (await post(address('topics', topic, 'messages'), JSON.stringify(message))) value.value = ''
  }
  return form
}

/* The messages of a topic: the newest first, and new ones as they arrive. */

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
  content.append(
    make('div', { className: 'tools' }, partition, where, from, make('label', {}, live, 'live'), note, write),
    form, list)

  const seen = new Map()
  const show = (messages) => {
    for (const message of messages.toReversed()) {
      const id = `${message.partition}/${message.offset}`
      if (seen.has(id)) continue
      seen.set(id, messageRow(message))
      list.prepend(seen.get(id))
    }
    for (const [id, row] of [...seen].slice(0, Math.max(0, seen.size - KEPT))) {
      row.remove()
      seen.delete(id)
    }
    note.textContent = seen.size ? '' : live.checked ? 'no messages yet' : 'no messages'
  }
  const read = async () => {
    const query = new URLSearchParams({ partition: partition.value })
    if (where.value === 'offset') query.set('offset', Number(from.value) || 0)
    if (where.value === 'time') query.set('time', from.value ? new Date(from.value).getTime() : 0)
    const messages = await get(`${address('topics', topic, 'messages')}?${query}`)
    if (messages) show(messages)
  }
  const begin = () => {
    closeMessages()
    seen.clear()
    list.replaceChildren()
    if (!live.checked) return read()
    following = new EventSource(`${address('topics', topic, 'live')}?partition=${partition.value}`)
    // The first event says that nothing is missed from now on.
    following.addEventListener('begin', read)
    following.addEventListener('problem', ({ data }) => { closeMessages(); notify(JSON.parse(data)) })
    following.addEventListener('messages', ({ data }) => {
      const [arrived, newest] = JSON.parse(data)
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

const visible = (control) => `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`
const shown = (data) => data === null ? 'null' : data.text?.replace(/[^\P{Cc}\s]/gu, visible) ?? `0x${data.hex}`

function messageRow({ partition, offset, at_ms: at, key, value, headers }) {
  const cell = (className, text) => make('span', { className }, text)
  const date = new Date(at)
  const isToday = date.toDateString() === new Date().toDateString()
  const time = make('span', { className: 'time', title: date.toLocaleString('sv-SE') },
    at < 0 ? '–' : isToday ? date.toLocaleTimeString('en-GB') : date.toLocaleDateString('sv-SE'))
  const summary = make('summary', {}, time, cell('place', `${partition}:${offset}`),
    cell(key === null ? 'key none' : 'key', key === null ? 'no key' : shown(key)), cell(value === null ? 'value none' : 'value', shown(value)))
  const row = make('details', {}, summary)
  row.ontoggle = () => {
    if (row.childElementCount > 1) return
    const facts = [...headers.map(([name, header]) => [name, shown(header)]), ...(value && value.bytes > 0 ? [['size', `${number(value.bytes)} bytes`]] : [])]
    row.append(make('pre', {}, pretty(value)), make('p', {}, facts.map(([name, text]) => `${name}: ${text}`).join('   ')))
  }
  return row
}

/** JSON gets line breaks; other values stay as they are. */
function pretty(value) {
  if (value?.text === undefined) return value === null ? 'null: the key is deleted' : value.hex.match(/.{1,64}/g)?.join('\n') ?? ''
  try {
    // Numbers keep their digits. A browser without rawJSON shows the text as it is.
    return JSON.stringify(JSON.parse(value.text, (_, it, read) => typeof it === 'number' ? JSON.rawJSON(read.source) : it), null, 2)
  } catch {
    return value.text
  }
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
  const send = make('div', {}, make('button', { className: 'main' }, 'Send'), more)
  const form = make('form', { hidden: true }, key, value, headers, send)
  form.onsubmit = async (event) => {
    event.preventDefault()
    const named = [...headers.children].map((header) => [...header.children].map((input) => input.value)).filter(([name]) => name)
    const message = { key: key.value || null, value: value.value, headers: named, partition: partition.value ? Number(partition.value) : null }
    if (await post(address('topics', topic, 'messages'), JSON.stringify(message))) value.value = ''
  }
  return form
}

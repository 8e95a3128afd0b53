/* The views and their addresses: #live, #topics/NAME/PART, #groups/NAME, #schemas/SUBJECT, #brokers, #history/TIME. */

const views = { live: { show() {}, hide() {} } }
let view = 'live'

const address = (...path) => path.map(encodeURIComponent).join('/')
const link = (...path) => `#${address(...path)}`
const place = () => location.hash.slice(1).split('/').map(decodeURIComponent)

function route() {
  const [wanted, ...rest] = place()
  const next = views[wanted] ? wanted : 'live'
  if (next !== view) views[view].hide()
  view = next
  for (const name of Object.keys(views)) $(name).hidden = name !== view
  for (const tab of document.querySelectorAll('header nav a')) markCurrent(tab, tab.hash === `#${view}`)
  views[view].show(...rest)
}

function markCurrent(link, isCurrent) {
  if (isCurrent) link.setAttribute('aria-current', 'page')
  else link.removeAttribute('aria-current')
}

/** JSON from the server; `undefined` after an error, which the user sees. */
async function get(path) {
  try {
    const response = await fetch(path)
    if (response.ok) return await response.json()
    notify(await response.text())
  } catch {
    notify('kraft does not answer. Does it still run?')
  }
}

function table(names, rows) {
  const cells = (kind, row) => make('tr', {}, ...row.map((cell) => make(kind, {}, cell ?? '–')))
  return make('table', {}, make('thead', {}, cells('th', names)), make('tbody', {}, ...rows.map((row) => cells('td', row))))
}

/** The links on the left. Keeps its elements if nothing has changed. */
function drawList(element, items, chosen, none) {
  const wanted = JSON.stringify([items, chosen])
  if (element.shape === wanted) return
  element.shape = wanted
  const entry = ([name, note, target]) => {
    const entry = make('a', { href: target }, make('span', {}, name), make('small', {}, note))
    markCurrent(entry, name === chosen)
    return entry
  }
  element.replaceChildren(...items.map(entry))
  if (!items.length) element.append(make('p', { className: 'empty' }, none))
}

onhashchange = route

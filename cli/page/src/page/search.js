/* The search in a topic's messages. */
/// <reference path="actions.js" />
/// <reference path="messages.js" />
/* global address, count, make, messageRow, send */
/* exported openSearch */

/** @typedef {{ messages: Parameters<typeof messageRow>[0][], searched: number, rest: object | null }} Found */

/** @type {(topic: string, content: HTMLElement) => void} */
function openSearch(topic, content) {
  const [key, value, header] = ['key contains', 'value contains', 'header contains: name=value'].map((text) => make('input', { placeholder: text, ariaLabel: text }))
  const form = make('form', { className: 'tools search' }, key, value, header, make('button', { className: 'main' }, 'Search'))
  const results = make('div', {})
  form.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault()
    search(topic, { key: key.value, value: value.value, header: header.value }, results)
  }
  content.append(form, results)
}

/**
 * Goes on until it has a hundred messages, or its list has left the page.
 * @type {(topic: string, texts: Record<string, string>, results: HTMLElement) => void}
 */
function search(topic, texts, results) {
  const note = make('p', { className: 'summary', role: 'status' }, 'searching …')
  const list = make('div', { className: 'messages' })
  const more = make('button', {}, 'Search on')
  /** @type {object | null} */
  let rest = null
  let searched = 0
  const read = async (/** @type {number} */ enough) => {
    do {
      const found = /** @type {Found} */ (await send(address('topics', topic, 'search'), { ...texts, rest }))
      rest = found.rest
      searched += found.searched
      list.append(...found.messages.map(messageRow))
      note.textContent = `${count(list.childElementCount, 'message')} found in ${rest ? 'the oldest' : 'all'} ${count(searched, 'record')}`
    } while (rest && list.isConnected && list.childElementCount < enough)
  }
  more.onclick = async () => {
    more.hidden = true
    await read(list.childElementCount + 100).catch((error) => { note.textContent = error.message })
    more.hidden = !rest
  }
  results.replaceChildren(note, list, more)
  more.click()
}

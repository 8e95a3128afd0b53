/* The search in a topic's messages. */
/// <reference path="actions.js" />
/// <reference path="record.js" />
/* global address, choose, count, make, markAborted, messageRow, numberIn, send */
/* exported openSearch */

/** @typedef {{ messages: Message[], searched: number, undecoded: number, rest: object | null }} Found */

/** @type {(topic: string, content: HTMLElement) => void} */
function openSearch(topic, content) {
  const [key, value, header, field] = ['key contains', 'value contains', 'header contains: name=value', 'JSON field: customer.id=42']
    .map((text) => make('input', { placeholder: text, ariaLabel: text }))
  const exact = make('input', { type: 'checkbox' })
  const partition = make('input', { type: 'number', min: 0, max: 2 ** 31 - 1, placeholder: 'all' })
  const unit = Object.assign(choose(['ms', 'times'], ['offset', 'offsets']), { ariaLabel: 'range of' })
  const [from, until] = [0, 1].map(() => make('input', { type: 'datetime-local', step: 1 }))
  unit.onchange = () => [from, until].forEach((it) => Object.assign(it, { value: '', type: unit.value === 'ms' ? 'datetime-local' : 'number' }))
  /** @type {(input: HTMLInputElement, rest: number) => number | null} */
  const bound = (input, rest) => input.value && unit.value === 'ms' ? new Date(input.value).getTime() + rest : numberIn(input)
  const range = [make('label', {}, 'partition ', partition), unit, make('label', {}, 'from ', from), make('label', {}, 'until ', until)]
  const form = make('form', { className: 'search' }, make('div', { className: 'tools' }, key, value, header, field),
    make('div', { className: 'tools' }, ...range, make('label', {}, exact, 'match case'), make('button', { className: 'main' }, 'Search')))
  const results = make('div', {})
  form.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault()
    const texts = { key: key.value, value: value.value, header: header.value, field: field.value, ignore_case: !exact.checked }
    const place = { partition: numberIn(partition), [`from_${unit.value}`]: bound(from, 0), [`until_${unit.value}`]: bound(until, 999) }
    if ((bound(from, 0) ?? -Infinity) > (bound(until, 999) ?? Infinity)) return results.replaceChildren('The range ends before it begins.')
    search(topic, { ...texts, ...place }, results)
  }
  content.append(form, results)
}

/**
 * Goes on until it has a hundred messages, or its list has left the page.
 * @type {(topic: string, texts: Record<string, unknown>, results: HTMLElement) => void}
 */
function search(topic, texts, results) {
  const note = make('p', { className: 'summary', role: 'status' }, 'searching …')
  const list = make('div', { className: 'messages' })
  const more = make('button', {}, 'Search on')
  /** @type {object | null} */
  let rest = null
  let [searched, undecoded] = [0, 0]
  const read = async (/** @type {number} */ enough) => {
    do {
      const found = /** @type {Found} */ (await send(address('topics', topic, 'search'), { ...texts, rest }))
      rest = found.rest
      searched += found.searched
      undecoded += found.undecoded
      list.append(...found.messages.map((message) => messageRow(topic, message)))
      markFates()
      note.textContent = `${count(list.childElementCount, 'message')} found in ${rest ? 'the first' : 'all'} ${count(searched, 'record')}`
      if (undecoded) note.append(`; ${count(undecoded, 'record')} could not be decoded`)
    } while (rest && list.isConnected && list.childElementCount < enough)
  }
  more.onclick = async () => {
    more.hidden = true
    await read(list.childElementCount + 100).catch((error) => { note.textContent = error.message })
    more.hidden = !rest
  }
  results.replaceChildren(note, list, more)
  const markFates = markAborted(topic, list)
  more.click()
}

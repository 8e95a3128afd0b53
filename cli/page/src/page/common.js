'use strict'

const token = document.querySelector('meta[name=kraft-token]').content
const $ = (id) => document.getElementById(id)

/** An element with these properties and children. Texts never become HTML. */
function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties)
  element.append(...children)
  return element
}

/** Changes something; tells the user if that fails. */
async function post(path, body) {
  try {
    const response = await fetch(path, { method: 'POST', headers: { 'x-kraft-token': token }, body })
    if (!response.ok) notify(await response.text())
    return response.ok
  } catch {
    notify('kraft does not answer. Does it still run?')
  }
}

function notify(text) {
  $('notice').textContent = text.trim()
  $('notice').hidden = false
  clearTimeout(notify.timer)
  notify.timer = setTimeout(() => { $('notice').hidden = true }, 6000)
}

/** A menu; each choice is [value, text]. */
const options = (...choices) => choices.map(([value, text]) => make('option', { value }, text))
const choose = (...choices) => make('select', {}, ...options(...choices))

const number = (value) => value.toLocaleString('en-US')
const count = (many, one) => `${number(many)} ${one}${many === 1 ? '' : 's'}`
const duration = (ms) => ms < 10 ? `${ms.toFixed(1)} ms` : ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`

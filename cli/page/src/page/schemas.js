/* The subjects of the schema registry: #schemas/SUBJECT/VERSION shows a version, and a further /VERSION what has changed since that one. */
/// <reference path="difference.js" />
/// <reference path="record.js" />
/* global $, address, choose, count, difference, drawList, get, link, make, pretty, view, views */

/** @typedef {{ format: string, level: string, versions: number[] }} Subject */
/**
 * @typedef {{ version: number, id: number, schema_type: string, schema: string, metadata?: object, rule_set?: object,
 *   references: { name: string, subject: string, version: number }[] }} Version
 */

const SHOWN_SUBJECTS = 500
const subjectFilter = /** @type {HTMLInputElement} */ ($('subject-filter'))
/** `null` without a registry, and `undefined` until they are read. @type {({ subject: string } & Partial<Subject>)[] | null | undefined} */
let subjects
let chosenSubject = ''
/** Answers for an earlier address are dropped. */
let subjectRound = 0

/** @type {(subject: Subject) => string} */
const aboutSubject = ({ format, level, versions }) => `${format}, ${level}, ${count(versions.length, 'version')}`

Object.assign(views, {
  schemas: {
    async show(name = '', version = '', earlier = '') {
      const round = ++subjectRound
      if (name !== chosenSubject) $('subject')?.replaceChildren()
      chosenSubject = name
      if (!name || !subjects) subjects = await get('schemas')
      if (round !== subjectRound || view !== 'schemas') return
      if (!name && subjects?.length) return location.replace(link('schemas', subjects[0].subject))
      drawSubjects()
      const parts = name && subjects ? await subjectView(name, version, earlier) : []
      if (round === subjectRound) $('subject')?.replaceChildren(...parts)
    },
    hide() { subjects = undefined },
  },
})

function drawSubjects() {
  const filter = subjectFilter.value.trim()
  const found = (subjects ?? []).filter(({ subject }) => subject.includes(filter))
  const items = found.slice(0, SHOWN_SUBJECTS)
    .map((it) => [it.subject, it.versions ? aboutSubject(/** @type {Subject} */ (it)) : '', link('schemas', it.subject)])
  const none = subjects === null ? 'No schema registry is known. Start kraft ui with --schema-registry URL.'
    : !subjects ? 'The subjects cannot be read.' : filter ? 'No name contains this.' : 'There are no schemas yet.'
  drawList($('subject-list'), items, chosenSubject, none)
  $('more-subjects')?.replaceChildren(found.length > items.length ? `The filter finds the other ${count(found.length - items.length, 'subject')}.` : '')
}

subjectFilter.oninput = drawSubjects

/** By default its latest version. @type {(name: string, wanted: string, earlier: string) => Promise<HTMLElement[]>} */
async function subjectView(name, wanted, earlier) {
  /** @type {Subject | undefined} */
  const subject = await get(address('schemas', name))
  if (!subject) return []
  const version = wanted || String(subject.versions.at(-1))
  /** @type {(Version | undefined)[]} */
  const [shown, before] = await Promise.all([version, earlier].map((it) => it ? get(address('schemas', name, it)) : undefined))
  if (!shown) return []
  const all = subject.versions.map(String).reverse()
  const one = Object.assign(choose(...all.map((it) => [it, `version ${it}`])), { value: version, ariaLabel: 'Version' })
  const others = all.filter((it) => it !== version).map((it) => [it, `changes from version ${it}`])
  const other = Object.assign(choose(['', 'no comparison'], ...others), { value: earlier, ariaLabel: 'Compare with', hidden: !others.length })
  one.onchange = other.onchange = () => { location.hash = link('schemas', name, one.value, other.value === one.value ? '' : other.value) }
  const references = shown.references.map((it) =>
    make('li', {}, `uses ${it.name}: `, make('a', { href: link('schemas', it.subject, it.version) }, `${it.subject}, version ${it.version}`)))
  return [make('h2', {}, name), make('p', { className: 'summary' }, aboutSubject(subject)),
    make('div', { className: 'tools' }, one, other, make('span', { className: 'note' }, `id ${shown.id}`)), make('ul', {}, ...references),
    before ? changes(before, shown) : make('pre', {}, readable(shown))]
}

/** @type {(version: Version) => string} */
const readable = ({ schema }) => pretty(schema).trimEnd()

/** Two versions may have one text, and differ in what is beside it. @type {(before: Version, after: Version) => HTMLElement} */
function changes(before, after) {
  /** @type {(version: Version) => string[]} */
  const linesOf = (it) => [readable(it), ...it.references.map(({ name, subject, version }) => `uses ${name}: ${subject}, version ${version}`),
    ...Object.entries({ metadata: it.metadata, rules: it.rule_set }).filter(([, json]) => json).map(([name, json]) => `${name}: ${JSON.stringify(json, null, 2)}`),
  ].join('\n').split('\n')
  const text = make('pre', { className: 'difference' })
  for (const [kind, line] of difference(linesOf(before), linesOf(after))) text.append(make({ same: 'span', removed: 'del', added: 'ins' }[kind], {}, line))
  return text
}

// Kafka clusters for tests: real brokers, one process each, which the test may kill.
'use strict'

const { execFile, spawn } = require('node:child_process')
const { existsSync, readFileSync } = require('node:fs')
const { join } = require('node:path')
const { createInterface } = require('node:readline')
const { promisify } = require('node:util')

const OPTIONS = [
  'topics', 'combined', 'config', 'apply', 'fixture', 'report', 'chaos', 'seed', 'strict', 'allow', 'secure', 'schemas', 'arguments'
]

/** The `kraft` command: KRAFT, the one of this package, or the one on the PATH. */
function binary() {
  if (process.platform === 'win32') throw new Error('kraft does not run on Windows: run the tests in WSL 2')
  const bundled = join(__dirname, 'bin', 'kraft')
  return process.env.KRAFT || programOfSystem() || (existsSync(bundled) ? bundled : 'kraft')
}

/**
 * From a registry, the program comes in an optional package for each system.
 * @returns {string | undefined}
 */
function programOfSystem() {
  try {
    return require.resolve(`kraft-kafka-${process.platform}-${process.arch}/kraft`)
  } catch {
    return undefined
  }
}

/** Lets this process reach the schema registry directly, if its environment names a proxy. */
function bypassProxy() {
  if (!Object.entries(process.env).some(([name, value]) => value && /^(https?|all)_proxy$/i.test(name))) return
  const fallback = process.env.no_proxy || process.env.NO_PROXY || ''
  for (const name of ['no_proxy', 'NO_PROXY']) {
    const hosts = (process.env[name] || fallback).split(',').map(host => host.trim()).filter(Boolean)
    if (hosts.join() !== '*' && !hosts.includes('127.0.0.1')) process.env[name] = [...hosts, '127.0.0.1'].join()
  }
}

/** A running cluster. It ends with `stop`, or with this process. */
class Kafka {
  /**
   * topics: names, or 'NAME:PARTITIONS'. combined: the number of nodes, each broker and controller.
   * fixture: a file of `save`, or a directory of TOPIC.jsonl files. report: observe the clients, for `findings`.
   * chaos: break the cluster where the clients work. strict: `stop` fails for a finding other than a note.
   * schemas: for each subject a file, which is registered at the start. seed: the order of the chaos's faults.
   * allow: kinds of findings that become notes, and 'acknowledged-loss' if the test loses records on purpose.
   * secure: TLS and logins, see `properties`. arguments: more of `kraft up`.
   */
  static async start(wanted = {}) {
    const {
      topics = [], combined, config = {}, apply, fixture, report, chaos, seed, strict, allow = [], secure, schemas = {}, arguments: more = []
    } = checked(wanted, OPTIONS)
    if (!topics[Symbol.iterator]) throw new TypeError("topics must be a list, such as ['orders:3']")
    const options = [more].flat()
    if (combined !== undefined || !options.some(it => /^--(combined|brokers|controllers)/.test(it))) {
      options.push('--combined', String(combined ?? 3))
    }
    for (const topic of typeof topics === 'string' ? [topics] : topics) options.push('--topic', topic)
    for (const [key, value] of entries(config)) options.push('--set', `${key}=${value}`)
    for (const [subject, file] of entries(schemas)) options.push('--schema', `${subject}=${file}`)
    if (apply) options.push('--apply', apply)
    if (fixture) options.push('--fixture', fixture)
    if (report || strict || allow.length) options.push('--report')
    if (chaos) options.push('--chaos')
    if (seed !== undefined) options.push('--seed', String(seed))
    if (secure) options.push('--secure')
    bypassProxy()
    const child = spawn(binary(), ['up', '--ephemeral', '--output', 'json', ...options])
    let errors = ''
    child.stderr.on('data', text => { errors += text })
    const started = await new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).once('line', line => resolve(JSON.parse(line)))
      child.once('error', error => {
        error.message = `cannot start kraft: ${error.message}. Install it, or set KRAFT to its path`
        reject(error)
      })
      child.once('close', () => reject(new Error(errors)))
    })
    // A test that fails does not wait for its cluster, which ends with this process.
    for (const it of [child, ...child.stdio]) it.unref()
    const kafka = new Kafka(child, started, { strict, allow })
    try {
      // This refuses unknown kinds before the tests have run.
      if (allow.length) await kafka.findings()
    } catch (error) {
      child.stdin.end()
      throw error
    }
    return kafka
  }

  /**
   * Runs a test with a cluster of its own, and stops that. If the test fails, the diagnosis is printed.
   * @template T
   * @param {import('./index').Options} options
   * @param {(kafka: Kafka) => T | Promise<T>} test
   */
  static async use(options, test) {
    const kafka = await Kafka.start(checked(options, OPTIONS))
    return kafka.#test(test, () => kafka.stop())
  }

  /**
   * The cluster of `kraft run -- npm test`. `stop` only restores it.
   * @returns {Promise<Kafka>}
   */
  static async attach() {
    if (arguments.length) throw new TypeError("attach has no options: give them to 'kraft run'")
    const dir = process.env.KRAFT_DIR
    if (!dir) throw new Error("KRAFT_DIR names no cluster: use 'kraft run -- npm test'")
    return new Kafka(null, { ...JSON.parse(await kraft(dir, ['status', '--output', 'json'])), dir })
  }

  #allow
  #strict
  #isStopped = false

  constructor(child, { dir, bootstrap, schema_registry: schemaRegistry }, { strict = false, allow = [] } = {}) {
    this.#allow = [allow].flat().map(kind => `--allow=${kind}`)
    this.#strict = strict
    this.child = child
    this.dir = dir
    /** @type {string} */
    this.schemaRegistry = schemaRegistry ?? ''
    this.brokers = bootstrap
    this.bootstrap = bootstrap.join(',')
  }

  /** Runs a `kraft` command on this cluster, and returns its output. */
  run(...command) { return kraft(this.dir, command) }

  /**
   * Runs one of several tests on this cluster, and restores that. If the test fails, the diagnosis is printed.
   * @template T
   * @param {(kafka: Kafka) => T | Promise<T>} test
   */
  use(test) { return this.#test(test, () => this.restore()) }

  /**
   * @template T
   * @param {(kafka: Kafka) => T | Promise<T>} test
   * @param {() => Promise<unknown>} end
   */
  async #test(test, end) {
    let result
    try {
      result = await test(this)
    } catch (failure) {
      console.error(await this.diagnosis())
      await end().catch(later => console.error(later.message))
      throw failure
    }
    await end()
    return result
  }

  /**
   * All that a client with librdkafka needs to connect.
   * @param {string} [user] With `secure`, 'app' or 'admin' logs in with a password. The default has the super user's certificate.
   * @returns {Promise<Record<string, string>>}
   */
  async properties(user) {
    return JSON.parse(await this.run('status', '--properties', 'librdkafka', ...user ? ['--user', user] : [], '--output', 'json'))
  }

  /**
   * The same for KafkaJS.
   * @param {string} [user]
   * @returns {Promise<import('./index').ClientConfig>}
   */
  async clientConfig(user) {
    const properties = await this.properties(user)
    const [ca, cert, key] = ['ca', 'certificate', 'key'].map(it => properties[`ssl.${it}.location`])
      .map(file => file && readFileSync(file, 'utf8'))
    const { 'sasl.username': username, 'sasl.password': password } = properties
    return {
      brokers: properties['bootstrap.servers'].split(','),
      ...ca && { ssl: { ca, cert, key } },
      ...username && { sasl: { mechanism: 'scram-sha-512', username, password } }
    }
  }

  /** kill -9 of nodes by their ids, or { leader: 'orders/0' }, { controller: true }, { coordinator: 'group' }. */
  kill(...which) { return this.run('kill', ...select(which, 'stayDown', 'powerFailure', 'loseDisk')) }

  /** The nodes stop responding, and keep their connections. */
  pause(...which) { return this.run('pause', ...select(which)) }

  resume(...nodes) { return this.run('resume', ...nodes.map(String)) }

  /** An orderly stop and a start. */
  restart(...which) { return this.run('restart', ...select(which)) }

  /** Restarts all nodes, one after the other. */
  roll() { return this.run('roll') }

  /** Nothing is delivered any more: between this node and the others, or between these two nodes. */
  cut(...which) { return this.run('cut', ...select(which, 'clients', 'oneWay')) }

  /** Everything arrives later at the node: '200ms'. With `{ disk: true }` each of its syncs takes longer instead. */
  slow(node, delay, options = {}) { return this.run('slow', ...select([node]), delay, ...flags(options, ['disk'])) }

  /** The next requests get an error: 'produce', 'orders/0', 'NOT_LEADER_OR_FOLLOWER'. */
  answer(api, of, error, times = 1, options = {}) {
    return this.run('answer', api, String(of), String(error), '--times', String(times), ...flags(options, ['executed']))
  }

  /**
   * Requests wait at the brokers until `heal`: 'offset-commit', 'billing'. If `executed`, only their responses do.
   * @param {string} api
   * @param {string} [of]
   * @returns {Promise<string>}
   */
  hold(api, of, options = {}) {
    if (typeof of === 'object') return this.hold(api, undefined, of)
    return this.run('hold', api, ...of === undefined ? [] : [of], ...flags(options, ['executed']))
  }

  /** Ends all cuts, delays, holds and ordered answers, and resumes paused nodes. */
  heal() { return this.run('heal') }

  /** Adds a 'broker' or a 'controller', and returns its id. A broker is empty until `balance`. */
  add(role = 'broker') { return this.#scale('add', role) }

  /** Moves a node's replicas to others, and removes it. */
  async remove(node) { await this.#scale('remove', String(node), '--drain') }

  /** Evens out replicas and leaders among the brokers. */
  balance() { return this.run('balance') }

  async #scale(...command) {
    const { id, bootstrap } = JSON.parse(await this.run(...command, '--output', 'json'))
    this.brokers = bootstrap
    this.bootstrap = bootstrap.join(',')
    return id
  }

  /**
   * Skips time. Resolves when all that becomes due is done: retention, compaction, timeouts.
   * @param {string | number} time '8d', or whole milliseconds
   * @returns {Promise<string>}
   */
  advance(time) { return this.run('clock', 'advance', typeof time === 'number' ? `${time}ms` : time) }

  /**
   * Compacts a topic now. Tombstones stay for their delete.retention.ms.
   * @param {string} topic
   * @returns {Promise<string>}
   */
  compact(topic) { return this.run('topics', 'compact', topic) }

  /**
   * Writes the topics and the groups' offsets to a file, for `fixture`.
   * @param {string} file
   * @returns {Promise<string>}
   */
  save(file) { return this.run('fixture', 'save', file) }

  /**
   * What the clients have done wrong so far. Needs `report: true`.
   * @returns {Promise<import('./index').Finding[]>}
   */
  async findings() { return JSON.parse(await this.run('report', ...this.#allow, '--output', 'json')).findings }

  /** Waits until all replicas of these topics are in sync; of all topics if none is named. */
  wait(...topics) { return this.run('wait', ...topics) }

  /** Fails if an acknowledged record is lost, or another guarantee is broken. */
  async verify() { await this.run('status', '--verify', ...this.#allow) }

  /** Ends all faults, starts the nodes that are down, and waits until all replicas are in sync. */
  async restore() { await this.run('heal', '--all') }

  /** Ends the chaos and all faults, starts the nodes that are down, verifies, and gives the verdict of `strict`. */
  async conclude() { await this.run('heal', '--chaos', '--verify', ...this.#allow, ...this.#strict ? ['--strict'] : []) }

  /** The nodes' states and last log lines, and the findings. It ends the chaos, to list its faults. */
  diagnosis() { return this.run('status', '--diagnose').catch(error => error.message) }

  [Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose')]() { return this.stop() }

  /** Ends the cluster, after `conclude`. */
  async stop() {
    if (!this.child) return this.restore()
    if (this.#isStopped) return
    this.#isStopped = true
    try {
      await this.conclude()
    } finally {
      if (this.child.exitCode === null && this.child.signalCode === null) {
        this.child.ref()
        const ended = new Promise(resolve => this.child.once('exit', resolve))
        this.child.stdin.end()
        await ended
      }
    }
  }
}

/**
 * @param {string} dir
 * @param {string[]} command
 * @returns {Promise<string>}
 */
async function kraft(dir, command) {
  try {
    const running = promisify(execFile)(binary(), [...command, '--dir', dir], { maxBuffer: Infinity })
    running.child.stdin.end()
    return (await running).stdout
  } catch (error) {
    throw new Error(`${error.stderr}${error.stdout}` || error.message)
  }
}

/**
 * @template T
 * @param {T} options
 * @param {string[]} known
 */
function checked(options, known) {
  if (typeof options !== 'object') throw new TypeError(`the options must be an object, with ${known.join(', ')}`)
  const unknown = Object.keys(options).find(name => !known.includes(name))
  if (unknown !== undefined) throw new TypeError(`there is no option '${unknown}': use ${known.join(', ')}`)
  return options
}

/** @param {object} values */
function entries(values) { return values instanceof Map ? [...values] : Object.entries(values) }

/**
 * { leader: 'orders', stayDown: true } as --leader=orders --stay-down.
 * @param {object} options
 * @param {string[]} known
 */
function flags(options, known) {
  return Object.entries(checked(options, known)).filter(([, value]) => value).map(([name, value]) => {
    const flag = `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`
    return value === true ? flag : `${flag}=${value}`
  })
}

function select(which, ...options) {
  const known = ['leader', 'controller', 'coordinator', ...options]
  return which.flatMap(it => typeof it === 'object' ? flags(it, known) : String(it))
}

module.exports = { Kafka }

// Kafka clusters for tests: real brokers, one process each, which the test may kill.
'use strict'

const { execFile, spawn } = require('node:child_process')
const { existsSync } = require('node:fs')
const { join } = require('node:path')
const { createInterface } = require('node:readline')
const { promisify } = require('node:util')

/** The `kraft` command: KRAFT, the one of this package, or the one on the PATH. */
function binary() {
  const bundled = join(__dirname, 'bin', 'kraft')
  return process.env.KRAFT || (existsSync(bundled) ? bundled : 'kraft')
}

/** A running cluster. It ends with `stop`, or with this process. */
class Kafka {
  /**
   * topics: names, or 'NAME:PARTITIONS'. combined: the number of nodes, each broker and controller.
   * fixture: a file of `save`, or a directory of TOPIC.jsonl files. report: observe the clients, for `findings`.
   * chaos: break the cluster where the clients work. strict: `stop` fails for a finding other than a note.
   * schemas: for each subject a file, which is registered at the start.
   */
  static async start({
    topics = [], combined = 3, config = {}, fixture, report = false, chaos = false, strict = false, schemas = {}
  } = {}) {
    const options = ['--combined', String(combined)]
    for (const topic of topics) options.push('--topic', topic)
    for (const [key, value] of Object.entries(config)) options.push('--set', `${key}=${value}`)
    for (const [subject, file] of Object.entries(schemas)) options.push('--schema', `${subject}=${file}`)
    if (fixture) options.push('--fixture', fixture)
    if (report || strict) options.push('--report')
    if (chaos) options.push('--chaos')
    const child = spawn(binary(), ['up', '--ephemeral', '--output', 'json', ...options])
    let errors = ''
    child.stderr.on('data', text => { errors += text })
    const started = await new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).once('line', line => resolve(JSON.parse(line)))
      child.once('error', reject)
      child.once('close', () => reject(new Error(errors)))
    })
    // A test that fails does not wait for its cluster, which ends with this process.
    for (const it of [child, ...child.stdio]) it.unref()
    return new Kafka(child, started, { chaos, strict })
  }

  #chaos
  #strict

  constructor(child, { dir, bootstrap, schema_registry: schemaRegistry }, { chaos = false, strict = false } = {}) {
    this.#chaos = chaos
    this.#strict = strict
    this.child = child
    this.dir = dir
    /** @type {string} */
    this.schemaRegistry = schemaRegistry ?? ''
    this.brokers = bootstrap
    this.bootstrap = bootstrap.join(',')
  }

  /** Runs a `kraft` command on this cluster, and returns its output. */
  async run(...command) {
    try {
      const running = promisify(execFile)(binary(), [...command, '--dir', this.dir], { maxBuffer: Infinity })
      running.child.stdin.end()
      return (await running).stdout
    } catch (error) {
      throw new Error(`${error.stderr}${error.stdout}` || error.message)
    }
  }

  /** kill -9 of nodes by their ids, or { leader: 'orders/0' }, { controller: true }, { coordinator: 'group' }. */
  kill(...which) { return this.run('kill', ...select(which)) }

  /** The nodes stop responding, and keep their connections. */
  pause(...which) { return this.run('pause', ...select(which)) }

  resume() { return this.run('resume') }

  /** An orderly stop and a start. */
  restart(...which) { return this.run('restart', ...select(which)) }

  /** Nothing is delivered any more: between this node and the others, or between these two nodes. */
  cut(...which) { return this.run('cut', ...select(which)) }

  /** Everything arrives later at the node: '200ms'. */
  slow(node, delay) { return this.run('slow', String(node), delay) }

  /** The next requests get an error: 'produce', 'orders/0', 'NOT_LEADER_OR_FOLLOWER'. */
  answer(api, of, error, times = 1) { return this.run('answer', api, String(of), String(error), '--times', String(times)) }

  /**
   * Requests wait at the brokers until `heal`: 'offset-commit', 'billing'. If `executed`, only their responses do.
   * @param {string} api
   * @param {string} of
   * @returns {Promise<string>}
   */
  hold(api, of, { executed = false } = {}) { return this.run('hold', api, of, ...executed ? ['--executed'] : []) }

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
  async findings() { return JSON.parse(await this.run('report', '--output', 'json')).findings }

  /** Waits until all replicas of these topics are in sync; of all topics if none is named. */
  wait(...topics) { return this.run('wait', ...topics) }

  /** Fails if an acknowledged record is lost, or another guarantee is broken. */
  async verify() {
    // Logs of nodes that were just killed cannot be checked yet.
    await this.run('wait', '--led')
    await this.run('status', '--verify')
  }

  /** Ends the cluster, after a last `verify`. */
  async stop() {
    try {
      await this.run('heal', ...this.#chaos ? ['--chaos'] : [])
      await this.verify()
      if (this.#strict) await this.run('report', '--strict')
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

function select(which) {
  return which.flatMap(it => {
    if (typeof it !== 'object') return [String(it)]
    const { leader, controller, coordinator } = it
    return [
      ...(leader ? ['--leader', leader] : []),
      ...(controller ? ['--controller'] : []),
      ...(coordinator ? ['--coordinator', coordinator] : [])
    ]
  })
}

module.exports = { Kafka }

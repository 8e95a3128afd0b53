// Each fault that the page offers, on each node. The page must say what the commands say.

import assert from 'node:assert/strict'

import { agrees, shown } from './agreement.mjs'
import { QUICK_FENCING, eventually, open, press, sentence, withCluster, withUi } from './support.mjs'

const card = (page, id) => page.locator(`#matrix [data-node="${id}"]`)
const click = (page, id, action) => card(page, id).getByRole('button', { name: new RegExp(`^${action}:`) }).click()
const network = (how) => async (page, id) => {
  await click(page, id, 'network')
  await click(page, id, how)
}
const kill = (staysDown) => async (page, id) => {
  await page.getByLabel('killed nodes stay down').setChecked(staysDown)
  await click(page, id, 'kill -9')
}

/** How to cause it, what the node's card then says, and whether the cluster goes on without the node. */
const FAULTS = {
  kill: [kill(false), /running, \d+ restart/, false],
  hold: [kill(true), /killed, stays down/, true],
  pause: [(page, id) => click(page, id, 'pause'), /paused/, true],
  restart: [(page, id) => click(page, id, 'restart'), /running/, false],
  cut: [network('cut off from other nodes'), /^cut off/, true],
  silent: [network('cut off from clients, too'), /silent to clients/, true],
  slow: [network('200 ms slower'), /^200 ms slower/, false],
  slower: [network('2 s slower'), /^2000 ms slower/, false],
}

const isHealthy = (health) => assert.deepEqual(health.problems, [])

async function recover(page, { ask }, ids) {
  for (const id of ids) if (await card(page, id).getByText('stays down').count()) await click(page, id, 'start')
  if (await page.getByRole('button', { name: 'Heal all', disabled: false }).count()) await press(page, 'Heal all')
  await agrees(page, ask, isHealthy)
  await page.locator('#health.good').waitFor()
}

async function inflict(page, cluster, id, name) {
  const [cause, state, isOut] = FAULTS[name]
  const pid = () => cluster.ask('status').nodes.find((node) => node.id === id).pid
  const before = pid()
  await cause(page, id)
  if (['kill', 'restart'].includes(name)) await eventually(() => assert.ok(![null, before].includes(pid())))
  await card(page, id).locator('.state', { hasText: state }).waitFor()
  await agrees(page, cluster.ask, (health, partitions) => {
    if (!isOut) return
    assert.ok(!health.healthy && ![null, id].includes(health.active_controller), JSON.stringify(health))
    assert.ok(partitions.every(({ isr }) => !isr.includes(id)), JSON.stringify(partitions))
  })
  if (isOut || name.startsWith('slow')) assert.ok(!(await shown(page)).isGreen)
}

export const eachFaultOnEachNode = () => withCluster(['--topic=orders:3', ...QUICK_FENCING], async (cluster) => {
  const page = await open(cluster.url)
  for (const name of Object.keys(FAULTS)) {
    for (const { id } of cluster.status.nodes) {
      console.log(`  ${name} ${id}`)
      await inflict(page, cluster, id, name)
      await recover(page, cluster, [id])
    }
  }
})

export const aCombinedNodeIsCutOff = () => withCluster(['--combined=3', '--topic=orders:3', ...QUICK_FENCING], async (cluster) => {
  const page = await open(cluster.url)
  for (const id of [1, 2, 3]) {
    await inflict(page, cluster, id, 'cut')
    await page.reload()
    await agrees(page, cluster.ask)
    await recover(page, cluster, [id])
  }
})

export const theQuorumIsLost = () => withCluster(['--topic=orders:3', ...QUICK_FENCING], async (cluster) => {
  const page = await open(cluster.url)
  for (const name of ['hold', 'pause', 'cut']) {
    const others = [1, 2, 3].filter((id) => id !== cluster.ask('health').active_controller)
    for (const id of others) await FAULTS[name][0](page, id)
    const line = await agrees(page, cluster.ask, (health) => assert.equal(health.problems[0]?.kind, 'no-controller'))
    assert.match(line, /no active controller responds/)
    await page.locator('#remarks').getByText(/Clients still read and write/).waitFor()
    await page.getByText('only last known').waitFor()
    await sentence(page, 'no active controller responds')
    if (name === 'hold') {
      await FAULTS.kill[0](page, 4)
      await card(page, 4).getByText('does not respond').waitFor()
      assert.equal(await page.locator('#matrix .lead[title*="broker 4"]').count(), 0)
      const past = await open(`${cluster.url}/#history`)
      await past.locator('#decisions').getByText('topic orders is created').waitFor()
      await past.getByText('a majority has stored').waitFor()
      await past.close()
    }
    await recover(page, cluster, others)
  }
})

export const brokersAreMissing = () => withCluster(['--topic=orders:3', '--set=min.insync.replicas=2', ...QUICK_FENCING], async ({ url, kraft, ask }) => {
  const page = await open(url)
  const top = async () => (await card(page, 6).getByText('kill -9').boundingBox()).y
  const before = await top()
  kraft('kill', 4, 5, '--stay-down')
  const line = await agrees(page, ask, (_, partitions) => assert.ok(partitions.every(({ isr }) => isr.length === 1)))
  assert.match(line, /acks=all fails/)
  assert.equal(await top(), before, 'the buttons stay in their places')
  kraft('topics', 'delete', 'orders')
  await sentence(page, 'orders was deleted')
  kraft('kill', 6, '--stay-down')
  await page.locator('#health.dead', { hasText: /^not judged: no broker describes the cluster$/ }).waitFor()
  assert.doesNotMatch(await page.locator('#story').textContent(), /is in sync/)
  kraft('restart', 4, 5, 6)
  kraft('add', 'broker')
  await sentence(page, 'broker 7 is ready')
  kraft('remove', 7)
  await sentence(page, 'broker 7 is no longer listed')
  assert.equal(await page.locator('#story li', { hasText: /broker 7 is (ready|back)/ }).count(), 1)
})

/** It knows no processes and no ordered faults, and begins with the broker that is then cut off. */
export const aPageOfNamedBrokers = () => withCluster(['--topic=orders:3', ...QUICK_FENCING], ({ status, kraft, ask }) =>
  withUi(['-b', status.bootstrap[0]], async (url) => {
    const page = await open(url)
    await agrees(page, ask, isHealthy)
    for (const fault of [['cut', 4], ['kill', 4, '--stay-down']]) {
      kraft(...fault)
      await page.locator('#remarks').getByText('broker 4 is down').waitFor()
      await card(page, 4).locator('.state', { hasText: /^down$/ }).waitFor()
      await agrees(page, ask)
      kraft(...fault[0] === 'cut' ? ['heal'] : ['restart', 4])
      await agrees(page, ask, isHealthy)
    }
    kraft('pause', 4, 5, 6)
    await page.locator('#health.dead').waitFor()
    await page.locator('#matrix .led').first().waitFor()
    kraft('heal')
    await page.close()
  }))

export const theStoryMarksWhatNobodyHasSeen = () => withCluster(['--combined=1'], async ({ url, kraft }) => {
  const page = await open(url)
  await page.locator('#health.good').waitFor()
  const hide = (hidden) => page.evaluate((value) => Object.defineProperty(document, 'hidden', { value, configurable: true }), hidden)
  await hide(true)
  // Any question for the events would count as a page in view, so only the time can be waited for.
  await page.waitForTimeout(13_000)
  kraft('topics', 'create', 'unseen')
  await hide(false)
  await sentence(page, 'nothing was observed')
  await page.locator('#matrix').getByText('unseen').waitFor()
  kraft('topics', 'create', 'seen')
  await sentence(page, 'seen is a new topic')
  kraft('topics', 'create', 'later')
  await sentence(page, 'later is a new topic')
  await page.locator('#story li', { hasText: /seen is a new topic/ }).getByRole('link').click()
  await page.locator('#decisions [aria-current]', { hasText: 'topic seen is created' }).waitFor()
})

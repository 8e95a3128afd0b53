// A user opens the live page of a cluster, starts the load, and kills the leader of a partition. run.sh starts this.

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { dailyWork } from './daily.mjs'
import { records } from './records.mjs'
import { schemas } from './schemas.mjs'

const { KRAFT, CHROMIUM, MODULES } = process.env
const { chromium } = createRequire(join(MODULES, 'package.json'))('playwright-core')
const [picture] = process.argv.slice(2)

const work = mkdtempSync(join(tmpdir(), 'kraft-page-'))
const kraft = (...command) => execFileSync(KRAFT, [...command, '--dir', join(work, 'cluster')], { encoding: 'utf8' })
const produce = (topic, input, ...options) => execFileSync(KRAFT, ['produce', topic, ...options, '--dir', join(work, 'cluster')], { input, stdio: 'pipe' })
const browser = await chromium.launch({ executablePath: CHROMIUM })
const errors = []

/** The node whose card or column has the leader of a partition. */
const leaderOf = (name) => `#matrix .lead[title^="${name}: "]`
const brokerOf = async (page, name) => Number((await page.locator(leaderOf(name)).getAttribute('title')).match(/broker (\d+)/)[1])

async function open(url) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 760 }, colorScheme: 'light' })
  page.setDefaultTimeout(20_000)
  page.on('pageerror', (error) => errors.push(error.stack))
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()))
  await page.goto(url)
  return page
}

/** Waits until the list of events has such a sentence. */
const waitForSentence = (page, sentence) => page.locator('#story li', { hasText: sentence }).first().waitFor()

async function killUnderLoad(url) {
  const page = await open(url)
  await page.getByText('There are no topics yet').waitFor()
  kraft('topics', 'create', 'orders', '--partitions', '6')
  kraft('topics', 'create', 'payments', '--partitions', '3', '--replication-factor', '2')
  await waitForSentence(page, 'orders is a new topic with 6 partitions')

  await page.getByRole('button', { name: 'Start the load' }).click()
  await page.getByText(/[\d,]{5,} acknowledged/).waitFor()
  const before = await brokerOf(page, 'orders-0')
  await page.locator(`[data-node="${before}"]`).getByRole('button', { name: 'kill -9' }).click()
  await waitForSentence(page, `broker ${before} was killed`)
  await waitForSentence(page, /broker \d leads .*, after \d+ ms/)
  await waitForSentence(page, `broker ${before} is in sync`)
  assert.notEqual(await brokerOf(page, 'orders-0'), before)

  if (picture) {
    await page.getByText(/[2-9],\d+ acknowledged/).waitFor()
    await page.screenshot({ path: picture })
  }
  assert.equal(await page.locator('#lost').textContent(), 'lost: 0')
  await page.getByRole('button', { name: 'Stop' }).click()
  await page.getByText('all of them read again').waitFor()
  assert.equal(await page.locator('#lost').textContent(), 'lost: 0')
  await page.close()
}

async function writeAndRead(url) {
  const page = await open(`${url}/#topics/payments`)
  await page.getByText('no messages yet').waitFor()
  await page.getByRole('button', { name: 'Write a message' }).click()
  await page.getByPlaceholder('key').fill('Ada')
  await page.getByPlaceholder('value').fill('{"paid": 7}')
  await page.getByRole('button', { name: 'Add a header' }).click()
  await page.getByPlaceholder('header').fill('source')
  await page.getByPlaceholder('its value').fill('the web')
  await page.getByRole('button', { name: 'Send' }).click()
  await page.locator('.messages summary', { hasText: 'Ada{"paid": 7}' }).click()
  await page.locator('.messages details', { hasText: 'source: the web' }).waitFor()
  await page.locator('.messages pre', { hasText: '"paid": 7' }).waitFor()
  kraft('consume', 'payments', '--group', 'billing', '--from-beginning', '--exit-at-end')
  await page.getByRole('link', { name: 'Groups' }).click()
  await page.getByText(/Empty, 0 records behind/).waitFor()
  await page.close()
}

async function travel(url) {
  // One that starts again at once may register before the controller fences it.
  kraft('kill', '5', '--stay-down')
  kraft('wait', '--led')
  const page = await open(`${url}/#history`)
  const fenced = page.locator('#decisions li', { hasText: 'is fenced' }).first()
  const [, broker] = (await fenced.textContent()).match(/broker (\d+) is fenced/)
  await fenced.click()
  await page.locator(`#past [data-node="${broker}"]`).getByText('fenced').waitFor()
  await page.getByRole('button', { name: '◀' }).click()
  await page.locator(`#past [data-node="${broker}"]`).getByText('running').waitFor()
  await page.close()
  kraft('restart', '5')
  kraft('wait')
}

async function pauseAndHold(url) {
  const page = await open(url)
  const broker = page.locator('[data-node="5"]')
  await broker.getByRole('button', { name: 'pause' }).click()
  await waitForSentence(page, 'broker 5 is paused')
  await broker.getByRole('button', { name: 'resume' }).click()
  await waitForSentence(page, 'broker 5 runs again')
  await page.getByLabel('killed nodes stay down').check()
  await broker.getByRole('button', { name: 'kill -9' }).click()
  await broker.getByText('killed, stays down').waitFor()
  await broker.getByRole('button', { name: 'start' }).click()
  await waitForSentence(page, /broker 5 is in sync/)
  await page.close()
}

async function breakTheNetwork(url) {
  const page = await open(url)
  const broker = page.locator('[data-node="4"]')
  const network = broker.getByRole('combobox')
  const heal = page.getByRole('button', { name: 'Heal all' })
  await network.selectOption('cut')
  await waitForSentence(page, 'broker 4 is cut off')
  await network.selectOption('works')
  await waitForSentence(page, 'broker 4 has its network back')
  await heal.waitFor({ state: 'hidden' })
  await network.selectOption('200')
  await broker.locator('.state', { hasText: '200 ms slower' }).waitFor()
  kraft('answer', 'fetch', 'orders', 'NOT_LEADER_OR_FOLLOWER')
  await page.locator('[data-node="1"]').getByRole('button', { name: 'pause' }).click()
  await waitForSentence(page, 'controller 1 is paused')
  await heal.click()
  await waitForSentence(page, 'controller 1 runs again')
  await heal.waitFor({ state: 'hidden' })
  assert.deepEqual(JSON.parse(kraft('status', '--output', 'json')).faults, [])
  await page.close()
}

/** The page of `kraft ui --read-only` has no button that changes something. */
async function onlyLook() {
  const ui = spawn(KRAFT, ['ui', '--read-only', '--port', '0', '--dir', join(work, 'cluster')], { stdio: ['ignore', 'pipe', 'inherit'] })
  try {
    const url = String(await once(ui.stdout, 'data')).split(' ')[0]
    const page = await open(url)
    for (const [view, part] of [['live', '#matrix .lead'], ['topics/payments', '.messages > *'], ['topics/payments/configuration', '#topic table'], ['topics/payments/search', '#topic form']]) {
      await page.goto(`${url}/#${view}`)
      await page.locator(part).first().waitFor()
      const buttons = await page.getByRole('button').allTextContents()
      assert.deepEqual(buttons.filter((text) => !/^(127\.0\.0\.1:|Search)/.test(text)), [], view)
    }
    await page.getByText('read-only').waitFor()
    await page.close()
  } finally {
    ui.kill()
  }
}

/** With `--bootstrap-server` only a registry that is named counts. */
async function foreignRegistry(servers, registry) {
  for (const [options, record, subject] of [[[], '0x00000000020e', 'No schema registry is known'], [['--schema-registry', registry], '{"id":7,', 'typed-key']]) {
    const ui = spawn(KRAFT, ['ui', '--port', '0', '--bootstrap-server', servers, ...options], { stdio: ['ignore', 'pipe', 'inherit'] })
    try {
      const page = await open(`${String(await once(ui.stdout, 'data')).split(' ')[0]}/#topics/typed`)
      await page.getByText(record).waitFor()
      await page.getByRole('link', { name: 'Schemas', exact: true }).click()
      await page.locator('#subject-list').getByText(subject).waitFor()
      await page.close()
    } finally {
      ui.kill()
    }
  }
}

try {
  const ports = picture ? [] : ['--port', '0', '--ui-port', '0']
  const { page: url, bootstrap } = JSON.parse(kraft('up', '--detach', '--report', ...ports, '--set', 'auto.balance.interval.ms=200', '--output', 'json'))
  await killUnderLoad(url)
  await writeAndRead(url)
  await records(await open(url), url, kraft, produce, bootstrap.join(','))
  await onlyLook()
  await travel(url)
  await pauseAndHold(url)
  await breakTheNetwork(url)
  assert.deepEqual(errors, [])
  kraft('wait')
  await dailyWork(await open(`${url}/#topics/orders`), url, kraft, produce)
  await schemas(await open(url), url, kraft, produce, work)
  await foreignRegistry(bootstrap.join(','), JSON.parse(kraft('status', '--output', 'json')).schema_registry)
  // The browser logs the refusals of wrong input.
  assert.deepEqual(errors.filter((error) => !error.includes('status of 409')), [])
  console.log('the live page works')
} finally {
  await browser.close()
  kraft('down')
  rmSync(work, { recursive: true })
}

/* The buttons of one node. They stay in their places and keep the focus, whatever happens to it. */
/// <reference path="feed.js" />
/// <reference path="matrix.js" />
/* global $, isDown, make, post, unlessDisabled */
/* exported Faults */

const NETWORK = { cut: 'cut off from other nodes', silent: 'cut off from clients, too', mute: 'heard by no other node', 200: '200 ms slower', 2000: '2 s slower', disk: 'syncs take 2 s', works: 'works again' }

class Faults {
  /**
   * @param {Picture} picture
   * @param {number} id
   * @param {string} name
   * @param {HTMLElement} card
   */
  constructor(picture, id, name, card) {
    this.node = () => picture.nodes[id]
    this.name = name
    /** @type {(title: string, fault: () => string) => HTMLElement} */
    const button = (title, fault) => make('button', { title, onclick: unlessDisabled(() => post(`nodes/${id}/${fault()}`)) })
    this.kill = button('The process ends at once, as in a crash', () => /** @type {HTMLInputElement} */ ($('hold')).checked ? 'hold' : 'kill')
    this.pause = button('The process keeps its connections, and does nothing', () => this.node().state === 'paused' ? 'resume' : 'pause')
    this.restart = button('An orderly stop and a start', () => 'restart')
    this.kill.className = 'kill'
    const menu = make('div', { className: 'menu', popover: 'auto' })
    for (const how of /** @type {const} */ (['cut', 'silent', 'mute', 200, 2000, 'disk', 'works'])) {
      const choice = make('button', { popoverTargetElement: menu, popoverTargetAction: 'hide', onclick: () => post(`nodes/${id}/network/${how}`) })
      menu.append(this.named(choice, NETWORK[how]))
    }
    const network = make('button', { title: 'The network and the disk of this node', popoverTargetElement: menu })
    menu.onbeforetoggle = () => {
      const { right, bottom } = network.getBoundingClientRect()
      Object.assign(menu.style, { top: `${bottom + 4}px`, right: `${document.documentElement.clientWidth - right}px` })
    }
    card.append(make('div', { className: 'faults fault' }, this.kill, this.pause, this.restart, this.named(network, 'network'), menu))
  }

  /** @type {(button: HTMLElement, text: string) => HTMLElement} */
  named(button, text) {
    return button.textContent === text ? button : Object.assign(button, { textContent: text, ariaLabel: `${text}: ${this.name}` })
  }

  update() {
    const node = this.node()
    this.named(this.kill, 'kill -9')
    this.named(this.pause, node.state === 'paused' ? 'resume' : 'pause')
    this.named(this.restart, isDown(node) ? 'start' : 'restart')
    this.kill.ariaDisabled = this.pause.ariaDisabled = String(isDown(node))
  }
}

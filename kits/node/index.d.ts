/** A node's id, or its role at this moment. */
export type Which = number | { leader: string } | { controller: true } | { coordinator: string }

/** A mistake of a client. */
export interface Finding {
  /** Such as 'weak-acks'. */
  kind: string
  level: 'happened' | 'at-risk' | 'note'
  client: string
  /** Empty if it is about no group. */
  group: string
  count: number
  what: string
  evidence: string
  cure: string
}

export interface Options {
  /** Names, or 'NAME:PARTITIONS'. */
  topics?: string[]
  /** The number of nodes, each broker and controller. Default: 3. */
  combined?: number
  config?: Record<string, string | number | boolean>
  /** A file of `kraft export`, with topics, ACLs and quotas. */
  apply?: string
  /** A file of `save`, or a directory of TOPIC.jsonl files. */
  fixture?: string
  /** Observe the clients, for `findings`. */
  report?: boolean
  /** Break the cluster where the clients work. */
  chaos?: boolean
  /** `stop` fails for a finding other than a note. */
  strict?: boolean
  /** For each subject a file, which is registered at the start. */
  schemas?: Record<string, string>
  /** Chooses the order of the faults of `chaos`. */
  seed?: number
  /** Kinds of findings that become notes, such as 'weak-acks'. With 'acknowledged-loss' the test may lose records. */
  allow?: string[]
  /** TLS and logins. Clients connect with `properties` or `clientConfig`. */
  secure?: boolean
  /** More arguments of `kraft up`. */
  arguments?: string[]
}

/** For the constructor of KafkaJS. */
export interface ClientConfig {
  brokers: string[]
  ssl?: { ca: string, cert?: string, key?: string }
  sasl?: { mechanism: 'scram-sha-512', username: string, password: string }
}

// For projects whose `lib` is older than `await using`.
declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol
  }
}

/** A running cluster. It ends with `stop`, or with this process. */
export class Kafka {
  static start(options?: Options): Promise<Kafka>
  /** Runs a test with a cluster of its own, and stops that. If the test fails, the diagnosis is printed. */
  static use<T>(options: Options, test: (kafka: Kafka) => T | Promise<T>): Promise<T>
  /** The cluster of `kraft run -- npm test`. `stop` only restores it. */
  static attach(): Promise<Kafka>
  /** Runs one of several tests on this cluster, and restores that. If the test fails, the diagnosis is printed. */
  use<T>(test: (kafka: Kafka) => T | Promise<T>): Promise<T>
  readonly dir: string
  readonly brokers: string[]
  readonly bootstrap: string
  /** The URL of the schema registry. Empty if the `kraft` command has none. */
  readonly schemaRegistry: string
  run(...command: string[]): Promise<string>
  /** For librdkafka. With `secure`, 'app' or 'admin' logs in with a password, and the default has the super user's certificate. */
  properties(user?: string): Promise<Record<string, string>>
  /** The same for KafkaJS. */
  clientConfig(user?: string): Promise<ClientConfig>
  kill(...which: Which[]): Promise<string>
  kill(...which: Array<Which | { stayDown: boolean } | { powerFailure: boolean } | { loseDisk: boolean }>): Promise<string>
  pause(...which: Which[]): Promise<string>
  resume(...nodes: number[]): Promise<string>
  restart(...which: Which[]): Promise<string>
  roll(): Promise<string>
  cut(...which: Which[]): Promise<string>
  cut(...which: Array<Which | { clients: boolean } | { oneWay: boolean }>): Promise<string>
  slow(node: number, delay: string, options?: { disk?: boolean }): Promise<string>
  slow(which: Which, delay: string, options?: { disk?: boolean }): Promise<string>
  answer(api: string, of: string, error: string, times?: number, options?: { executed?: boolean }): Promise<string>
  hold(api: 'produce' | 'offset-commit' | 'share-acknowledge' | 'end-txn', of?: string, options?: { executed?: boolean }): Promise<string>
  heal(): Promise<string>
  add(role?: 'broker' | 'controller' | 'combined'): Promise<number>
  remove(node: number): Promise<void>
  balance(): Promise<string>
  /** Skips time: '8d', or whole milliseconds. */
  advance(time: string | number): Promise<string>
  compact(topic: string): Promise<string>
  save(file: string): Promise<string>
  findings(): Promise<Finding[]>
  wait(...topics: string[]): Promise<string>
  verify(): Promise<void>
  restore(): Promise<void>
  conclude(): Promise<void>
  diagnosis(): Promise<string>
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

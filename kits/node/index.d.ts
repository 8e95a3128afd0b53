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

/** A running cluster. It ends with `stop`, or with this process. */
export class Kafka {
  static start(options?: {
    /** Names, or 'NAME:PARTITIONS'. */
    topics?: string[]
    /** The number of nodes, each broker and controller. Default: 3. */
    combined?: number
    config?: Record<string, string | number | boolean>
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
  }): Promise<Kafka>
  readonly dir: string
  readonly brokers: string[]
  readonly bootstrap: string
  /** The URL of the schema registry. Empty if the `kraft` command has none. */
  readonly schemaRegistry: string
  run(...command: string[]): Promise<string>
  kill(...which: Which[]): Promise<string>
  pause(...which: Which[]): Promise<string>
  resume(): Promise<string>
  restart(...which: Which[]): Promise<string>
  cut(...which: Which[]): Promise<string>
  slow(node: number, delay: string): Promise<string>
  answer(api: string, of: string, error: string, times?: number): Promise<string>
  hold(api: 'produce' | 'offset-commit' | 'share-acknowledge' | 'end-txn', of: string, options?: { executed?: boolean }): Promise<string>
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
  stop(): Promise<void>
}

// The JSON that the server sends, as far as the page reads it. The Go types document the fields.

/**
 * @typedef {{name: string, help: string, kind: string, default?: string, example?: string, optional?: boolean}} Field
 * @typedef {{name: string, address: string}} NamedAccount
 * @typedef {{network: string, genesis?: string, controls: boolean, controls_at?: string, accounts: ?NamedAccount[], payees: ?NamedAccount[], actions: ?{name: string, fields: ?Field[]}[]}} Network
 * @typedef {{name: string, tables: string[], addresses: Record<string, string[]>} & Partial<import("../synod.js").Schema>} Ledger
 */

/**
 * @typedef {object} Order What the form asks for.
 * @property {string} id
 * @property {number} through
 * @property {string} node
 * @property {NamedAccount} from
 * @property {string} action
 * @property {import("../synod.js").Args} args
 * @property {string} [fee]
 * @property {boolean} flags The arguments are the text of flags, which the server reads.
 * @property {boolean} canChangeFee A pending transaction can take another fee, as on every kvledger chain.
 * @property {string} content Orders of one sender share it if they differ at most in their node and fee.
 * @property {boolean} movesNothing Its amount is 0.
 * @property {string} summary It lacks the fee.
 */

/**
 * @typedef {object} State
 * @property {number} millis
 * @property {NodeState[]} nodes
 * @property {?Header[]} blocks
 * @property {{head: number, shared?: number}[]} chains
 * @property {{text: string, tone: string}} verdict
 * @property {number[]} minority
 * @property {boolean} [traffic]
 * @property {DAG} [dag]
 */

/**
 * @typedef {object} NodeState
 * @property {string} name
 * @property {string} url
 * @property {"running" | "paused" | "down"} state
 * @property {number} group
 * @property {number} chain
 * @property {boolean} short_fork
 * @property {boolean} silent
 * @property {string} [error]
 * @property {Status} status
 * @property {?{kind: string, cause: string, remedy: string, warning?: boolean}[]} conditions
 * @property {Consensus} consensus
 * @property {?Wait[]} waits
 * @property {{included: number, seconds: number}} totals
 * @property {?string[]} peers
 */

/**
 * @typedef {{name: string, peer_id: string, genesis: string, height: number, tip: string, peers: number, forged: number,
 *   mempool: {count: number}, consensus?: string, final?: number, oldest?: number, stall?: string, newest_app_version?: number}} Status
 * @typedef {{round: number, leader: string, quorum: number, self?: string, start_height: number,
 *   members: ?{name: string, votes: string[]}[], spare_weight?: number | string}} Consensus
 * @typedef {{round: number, member: string, leader: boolean, height: number, parents: number[]}} Vertex
 * @typedef {{node: string, members: string[], vertices: Vertex[]}} DAG
 */

/**
 * @typedef {{height: number, slot: number, hash: string, prev: string, author?: string, time?: string, proposer?: string}} Header
 * @typedef {{hash: string, [field: string]: string | number}} Transaction
 * @typedef {Header & {body_bytes: number, transfers: Transaction[], signers?: string[], events?: Receipt["events"]}} Block
 * @typedef {{failure?: string, reason?: string, events?: {kind: string, values?: string[]}[]}} Receipt
 * @typedef {{height: number, time: string, tx?: string, action?: string, from?: string, receipt: Receipt}} HistoryItem
 * @typedef {{hash: string, stage: string, block?: {height: number, hash: string}, reason?: string, receipt?: Receipt,
 *   final?: boolean, retrying?: boolean, searched_from?: number}} TxStatus
 * @typedef {{name: string, key: string, address: string, weight: number | string, remark?: string, last_seen?: string, missed_turns?: number,
 *   coming_weight?: number | string, bonded?: number | string,
 *   state: "active" | "absent" | "unknown" | "leaving" | "joining" | "jailed" | "waiting"}} Validator
 * @typedef {{epoch: number, summary: string, weight: number | string, spare?: number | string, voting: number | string, alarm?: string,
 *   coming_epoch?: number, validators: ?Validator[], notes: string[]}} Roster
 */

/**
 * @typedef {object} Answers The result of each kind of look-up.
 * @property {Block} block
 * @property {{blocks: Block[]}} chain
 * @property {Header[]} headers
 * @property {TxStatus} tx
 * @property {{address: string, balance: number | string, next_nonce: number | string}} account
 * @property {{key: string, value: string, height: number}} query
 * @property {{items: HistoryItem[], next?: string, since: number, height: number}} history
 * @property {Roster} validators
 * @property {Ledger} ledger
 */

/**
 * @typedef {{rule: string, held?: string[], condition: string}} Wait
 * @typedef {{micros: number, kind: string, name: string, member?: string, round?: number, held?: string[], detail?: string,
 *   about?: "rival" | "unknown"}} Step The page sets about, if the step may concern another block than the one shown.
 * @typedef {{node: string, self: string, steps: ?Step[], waits: ?Wait[], partial?: boolean, dropped?: number, note?: string}} Lane
 */

/**
 * @typedef {Node | string | number | false | null | undefined} Content What an element can hold; the last three are left out.
 * @typedef {{state: State, network: Network, ledger: Ledger}} World
 * @typedef {World & {id: string, params: URLSearchParams, node: string, signal: AbortSignal}} Visit The request for a page.
 * @typedef {{content: Content[], live?: boolean, redirect?: string, pinned?: string}} Page A live page is loaded again and again.
 *   pinned replaces an address that could later name something else.
 */

export {};

---@meta perilune
-- For editors only (LuaCATS): the types of `require "perilune"`. The engine is C, and the client is in client/.
-- luacheck: ignore 212 241

---@class perilune
---@field version string
---@field null lightuserdata        DynamoDB's NULL; nil is a missing value
local perilune = {}

---@class perilune.binary           bytes that are no text; tostring(b) and #b
---@class perilune.range            the result of between() and similar functions, for key conditions

---@alias perilune.value string|number|boolean|table|lightuserdata|perilune.binary|perilune.decimal
---@alias perilune.item table<string, perilune.value>

---@class perilune.decimal          a number with up to 38 digits; its operators are exact or raise an error
local decimal = {}
---The quotient, rounded with halves away from zero.
---@param divisor string|number|perilune.decimal
---@param places integer digits after the point
---@return perilune.decimal
function decimal:div(divisor, places) end
---Rounds with halves away from zero.
---@param places? integer digits after the point; 0 by default, and may be negative
---@return perilune.decimal
function decimal:round(places) end
---Formats the exact digits.
---@param conversion string one %f, %e, %g or %d conversion, such as "%.2f"
---@return string
function decimal:format(conversion) end
---The integer or float with exactly this value, if there is one.
---@return number?
function decimal:tonumber() end

---@class perilune.set              elements are of one kind; a set is never empty
local set = {}
---@param element perilune.value
---@return boolean
function set:has(element) end
---@param element perilune.value
---@return boolean changed
function set:add(element) end
---@param element perilune.value
---@return boolean changed
function set:remove(element) end

---@param bytes string
---@return perilune.binary
function perilune.binary(bytes) end
---@param elements table
---@return perilune.set
function perilune.set(elements) end
---Marks a table as a list, also when it is empty.
---@param t? table
---@return table
function perilune.list(t) end
---Marks a table as a map.
---@param t? table
---@return table
function perilune.map(t) end
---@param n string|number|perilune.decimal
---@return perilune.decimal
function perilune.number(n) end
---@param n string|number|perilune.decimal
---@return perilune.decimal
function perilune.decimal(n) end
---@param value perilune.value
---@return perilune.value
function perilune.copy(value) end
---@param value any
---@return "S"|"N"|"B"|"BOOL"|"NULL"|"L"|"M"|"SS"|"NS"|"BS"|nil
function perilune.type(value) end

---@param low perilune.value
---@param high perilune.value
---@return perilune.range
function perilune.between(low, high) end
---@param prefix string|perilune.binary
---@return perilune.range
function perilune.begins_with(prefix) end
---@param value perilune.value
---@return perilune.range
function perilune.lt(value) end
---@param value perilune.value
---@return perilune.range
function perilune.le(value) end
---@param value perilune.value
---@return perilune.range
function perilune.gt(value) end
---@param value perilune.value
---@return perilune.range
function perilune.ge(value) end

---A version 7 UUID. Ids sort by creation time.
---@return string
function perilune.id() end
---Seconds since 1970, with milliseconds.
---@return number
function perilune.now() end
---Cryptographically secure random bytes.
---@param count integer
---@return string
function perilune.random(count) end
---A value from --script-settings, or in a program from the script_settings of an open database.
---@param name string
---@return string?
function perilune.setting(name) end

---The digest as 32 raw bytes.
---@param data string|perilune.binary
---@return string
function perilune.sha256(data) end
---The signature as 32 raw bytes.
---@param key string|perilune.binary
---@param data string|perilune.binary
---@return string
function perilune.hmac_sha256(key, data) end
---Compare two secrets, in a time that does not tell where they differ.
---@param a string|perilune.binary
---@param b string|perilune.binary
---@return boolean
function perilune.equal(a, b) end
---An argon2id hash, to store for `check_password`.
---@param password string
---@return string
function perilune.hash_password(password) end
---Refuses with the code "wrong_password", also without a hash.
---@param hash string|false|nil
---@param password string
---@return true
function perilune.check_password(hash, password) end
---Check the token of an OpenID provider. Refuses with the code "bad_token".
---@param token string?
---@param provider { issuer: string, audience: string, keys_url?: string }
---@return string id  the issuer, "|" and the subject
---@return table<string, any> claims
function perilune.check_jwt(token, provider) end
---Lower-case hexadecimal digits.
---@param data string|perilune.binary
---@return string
function perilune.hex(data) end
---Standard base64 with padding.
---@param data string|perilune.binary
---@return string
function perilune.base64(data) end
---Raises an error for invalid base64.
---@param text string|perilune.binary
---@return string
function perilune.unbase64(text) end

---Unicode text in lower case, and in its composed form (NFC). Raises an error for invalid UTF-8.
---@param text string
---@return string
function perilune.lower(text) end
---Unicode's full case folding, for comparisons that ignore case. Raises an error for invalid UTF-8.
---@param text string
---@return string
function perilune.fold(text) end
---The runs of letters and digits in perilune.lower(text).
---@param text string
---@return string[]
function perilune.words(text) end
---The distinct words of a text for a search, without case and accents: at most 1,000, of up to 60 bytes.
---@param text string
---@return string[]
function perilune.terms(text) end

---Where the write comes from. Only while before_write runs.
---@return "client"|"procedure"|"trigger"|"migration"
function perilune.writer() end

---@class perilune.refusal
---@field code string      for the client's program, such as "taken"
---@field message? string  by default the code
---@field data? any

---Refuse the running write or call with this message, or with a code and data.
---@param message string|perilune.refusal
---@return any never it raises, so it can follow `or`
function perilune.refuse(message) end

---@class perilune.date
---@field year integer
---@field month integer
---@field day integer
---@field hour? integer
---@field min? integer
---@field sec? number      with its fraction
---@field offset? integer  seconds east of UTC
---@field wday? integer    Sunday is 1
---@field yday? integer
---@field isdst? boolean

---@class perilune.duration
---@field years? integer
---@field months? integer
---@field weeks? integer
---@field days? integer
---@field hours? number
---@field minutes? number
---@field seconds? number

---@class perilune.time_options
---@field ambiguous? "compatible"|"earlier"|"later"|"reject" for a local time that the clocks skip or repeat

---A time is a number of seconds since 1970. A zone is a name such as "Europe/Berlin", and UTC by default.
perilune.time = {}
---@param text string such as "2027-03-28 09:00". It needs an offset, unless a zone is given
---@param zone? string
---@param options? perilune.time_options
---@return number? time
---@return string? problem
function perilune.time.parse(text, zone, options) end
---@param time number
---@param zone? string
---@param pattern? string as for os.date, with %3N for milliseconds. Without it, the text follows RFC 3339
---@return string
function perilune.time.format(time, zone, pattern) end
---@param time number
---@param zone? string
---@return perilune.date
function perilune.time.fields(time, zone) end
---@param date perilune.date
---@param zone? string
---@param options? perilune.time_options
---@return number
function perilune.time.make(date, zone, options) end
---Years, months, weeks and days follow the zone's calendar. Smaller units are exact.
---@param time number
---@param duration perilune.duration
---@param zone? string
---@param options? perilune.time_options
---@return number
function perilune.time.add(time, duration, zone, options) end

perilune.json = {}
---Keeps all digits, null, sets, binaries, and empty lists and maps. Members are sorted by name.
---@param value perilune.value?
---@return string
function perilune.json.encode(value) end
---Raises an error for invalid JSON, and for more than 100 levels of nesting.
---@param text string|perilune.binary
---@return perilune.value
function perilune.json.decode(text) end

---@class perilune.open_options
---@field path? string                the data directory; created when it is missing
---@field memory? boolean             keep the data in memory, instead of under a path
---@field clock? fun(): number        seconds since 1970, in place of the machine's time
---@field http? fun(request: perilune.http_request): perilune.http_answer?, string? in place of the network
---@field scripts? string             a directory of table modules
---@field script_settings? string     a file with the values of perilune.setting()
---@field sync? string                "always" (default), "interval:MS" or "never"
---@field partitions? integer         of a new data directory; a power of two, 64 by default
---@field script_hosts? string        hosts that http.request may reach, separated by commas
---@field script_proxy? string        URL of a proxy for all requests of tasks
---@field script_ca? string           PEM file of a private certificate authority
---@field trigger_time_ms? integer    time limit of one run of a trigger or procedure; 5000 by default
---@field task_time_ms? integer       time limit of one delivery or job; 300000 by default
---@field script_time_ms? integer     time limit of one call of a module's function; 100 by default
---@field script_memory_bytes? integer
---@field memory_bytes? integer       for writes between checkpoints; at most 128 MiB if unset
---@field text_memory_bytes? integer  for text indexes; a quarter of the memory if unset
---@field vector_memory_bytes? integer  for cached parts of vector indexes; an eighth of the memory if unset
---@field compress? "off"|"on"         whether checkpoints compress what they store; "off" if unset
---@field runs? "keep"|"auto"|"on"|"off" whether a large store moves from LMDB to sorted runs; "keep" if unset
---@field runs_after_bytes? integer   asks for runs from this size on; at least 256 MiB if unset
---@field item_collection_bytes? integer  of one partition key in a table with local indexes; 10 GiB
---@field provisioned_throughput? "described"|"enforced"  rates given through DynamoDB's API; "described" if unset
---@field ttl_sweep_ms? integer       between two looks for what has expired, which open and writes take; 1000 if unset
---@field stream_retention_ms? integer how long the records of streams are kept; 24 hours by default
---@field log? "debug"|"info"|"warn"|"error"|"off"  lowest level on stderr; default: warnings, and what modules log

---@param options string|perilune.open_options
---@return perilune.database? database
---@return string? sentence
---@return string? code
function perilune.open(options) end

---The addresses of the nodes, such as "db1:7890", and these options.
---@class perilune.connect_options
---@field [integer] string
---@field user? string                the ID of an access key
---@field secret? string              its secret
---@field tls? boolean                connect with TLS, and verify the certificate and the host name
---@field tls_ca? string              a file with the authorities to trust instead of the system's; not in nginx
---@field tls_name? string            the name that certificates must have; by default each address's host
---@field database? string            the identity that the nodes must have; by default that of the first one reached
---@field route? boolean              in a ring, send requests for an item to an address that holds it
---@field timeout_ms? integer         for one request, with all its attempts; 10000 by default
---@field silence_ms? integer         how long a node may be silent before the next one is tried; 3000 by default
---@field pool_size? integer          in nginx: idle connections for each node and worker; 30 by default
---@field pool_idle_ms? integer       how long an idle connection is kept; 60000 by default

---Connect to a server or a cluster. Works on Lua 5.1 to 5.4 and LuaJIT, with LuaSocket or in nginx.
---@param options string|perilune.connect_options
---@return perilune.client? database
---@return string? message
---@return string? code
function perilune.connect(options) end

---Closed by close(), by `local db <close>`, or when it is collected. Belongs to one thread.
---A failure returns nil, a sentence, and DynamoDB's name for it. A mistake in the call itself raises.
---@class perilune.database
local database = {}

---@class perilune.capacity           units are added to the present values
---@field total? number
---@field table? number
---@field indexes? table<string, number>

---@class perilune.write_options
---@field condition? string           an expression, or "@name" of a condition in the table's module
---@field args? perilune.value        for "@name"
---@field names? table<string, string>           { n = "attribute" } for #n
---@field values? table<string, perilune.value>  { v = value } for :v
---@field returns? "NONE"|"ALL_OLD"|"UPDATED_OLD"|"ALL_NEW"|"UPDATED_NEW"
---@field on_failure? "RETURN"|"ANY"|"ALL_OLD"|"DUPLICATE" return a refusal, with the item or the refused value
---@field capacity? perilune.capacity

---@class perilune.changes            each name is one top-level attribute
---@field set? table<string, perilune.value>
---@field add? table<string, number|perilune.decimal|perilune.set>
---@field delete? table<string, perilune.set>  elements to take out of sets
---@field remove? string[]

---@class perilune.read_options
---@field unvalidated? boolean        in a function transaction: other writes do not conflict with this read
---@field project? string|string[]    a projection expression, or a list of names
---@field names? table<string, string>
---@field consistent? boolean
---@field capacity? perilune.capacity

---@class perilune.walk_options: perilune.read_options
---@field values? table<string, perilune.value>
---@field filter? string
---@field limit? integer              a page: items read; an iterator or a count: items in all
---@field page_size? integer          an iterator or a count: items read at a time
---@field after? perilune.item        a page's last_key
---@field select? "ALL_ATTRIBUTES"|"ALL_PROJECTED_ATTRIBUTES"|"SPECIFIC_ATTRIBUTES"|"COUNT"

---@class perilune.query_options: perilune.walk_options
---@field descending? boolean

---@class perilune.scan_options: perilune.walk_options
---@field segment? integer            counted from 0
---@field segments? integer

---@class perilune.search_options
---@field where? string|table         about the index's partition key and filters, in the forms of a query's `where`
---@field limit? integer              1 to 100; 10 if unset
---@field project? string|string[]
---@field names? table<string, string>
---@field values? table<string, perilune.value>
---@field unvalidated? boolean        lets a procedure that writes rely on the search
---@field match? "any"|"all"          whether a hit needs any word of the text, the default, or all of them
---@field after? string               the cursor that the page before has returned for the same text
---@field snippets? string[]          attributes of a text index, of which each hit gets a snippet

---@class perilune.snippet_part
---@field text string                 plain text, which must be escaped for HTML
---@field match? true                 if the text is a word that was searched for

---@class perilune.hit
---@field score number
---@field item perilune.item
---@field snippets? table<string, perilune.snippet_part[]>

---@class perilune.page
---@field items perilune.item[]
---@field count integer
---@field scanned integer
---@field last_key? perilune.item     there may be more after it

---True, or with `returns` the attributes asked for (an empty table when there are none).
---@param table string
---@param item perilune.item
---@param options? perilune.write_options
---@return true|perilune.item|nil result
---@return string? sentence
---@return string? code
---@return perilune.item? old
---@return perilune.refusal? refusal
function database:put(table, item, options) end
---@param table string or "table/index" for a unique global index, whose value `key` then is
---@param key perilune.item
---@param options? perilune.read_options|{ on_failure: "RETURN" }  without `on_failure`, a program's failure is raised
---@return perilune.item? item only nil when there is none
---@return string? sentence
---@return string? code
function database:get(table, key, options) end
---@param table string
---@param key perilune.item
---@param changes? string|perilune.changes  an update expression, or a table
---@param options? perilune.write_options
---@return true|perilune.item|nil result
---@return string? sentence
---@return string? code
---@return perilune.item? old
---@return perilune.refusal? refusal
function database:update(table, key, changes, options) end
---@param table string
---@param key perilune.item
---@param options? perilune.write_options
---@return true|perilune.item|nil result
---@return string? sentence
---@return string? code
---@return perilune.item? old
---@return perilune.refusal? refusal
function database:delete(table, key, options) end

---An iterator over all pages. Raises when the request is refused.
---@param source string               "table" or "table/index"
---@param where string|table          { Key = value, Sort = perilune.between(a, b) }, { where = "..." } or "..."
---@param options? perilune.query_options
---@return fun(): perilune.item?
function database:query(source, where, options) end
---@param source string
---@param where string|table
---@param options? perilune.query_options
---@return perilune.page? page
---@return string? sentence
---@return string? code
function database:query_page(source, where, options) end
---@param source string
---@param options? perilune.scan_options
---@return fun(): perilune.item?
function database:scan(source, options) end
---@param source string
---@param options? perilune.scan_options
---@return perilune.page? page
---@return string? sentence
---@return string? code
function database:scan_page(source, options) end
---The items that match a text best, or that are nearest to a vector, with the best one first.
---@param source string               "table/index", of a text index or a vector index
---@param wanted string|number[]      what a user has typed, or a vector
---@param options? perilune.search_options
---@return perilune.hit[]? hits
---@return string? cursor_or_sentence with hits, the `after` of the next page if a text has more
---@return string? code
function database:search(source, wanted, options) end
---@param source string
---@param where? string|table
---@param options? perilune.walk_options
---@return integer? count
---@return string? sentence
---@return string? code
function database:count(source, where, options) end

---@param keys table<string, perilune.item[]>
---@param options? perilune.read_options
---@return table<string, perilune.item[]>? items
---@return string|table? sentence  or, after items, the unprocessed keys: ask again for them
---@return string? code
function database:batch_get(keys, options) end
---@param writes table<string, { put?: perilune.item[], delete?: perilune.item[] }>
---@param options? { capacity?: perilune.capacity }
---@return true?
---@return string|table? sentence  or, after true, the unprocessed writes: write them again
---@return string? code
function database:batch_write(writes, options) end
---Put any number of items in order, with shared syncs. `raw` skips before_write and triggers.
---@param table string
---@param items perilune.item[]|fun(): perilune.item?, string?
---@param options? { raw?: boolean }
---@return integer? count
---@return string? message
---@return string? code
---@return integer? stored  after a failure: the number of items before the one that failed
function database:load(table, items, options) end

---One member names the action and the table. Updates take `expression`. Gets take only `project` and `names`.
---@class perilune.transaction_item
---@field put? string                 a table; with `item`
---@field update? string              a table; with `key`
---@field delete? string              a table; with `key`
---@field check? string               a table; with `key` and `condition`
---@field get? string                 a table; with `key`. A transaction with gets has nothing else
---@field item? perilune.item
---@field key? perilune.item
---@field expression? string|perilune.changes
---@field condition? string           an expression, or "@name" of a condition in the table's module
---@field args? perilune.value        for "@name"
---@field names? table<string, string>
---@field values? table<string, perilune.value>
---@field on_failure? "RETURN"|"ANY"|"ALL_OLD"|"DUPLICATE" return a refusal. With "ALL_OLD", its reason has the item
---@field project? string|string[]

---@class perilune.cancellation_reason
---@field code string                 "None", "ConditionalCheckFailed", "ValidationError", ...
---@field message? string
---@field item? perilune.item
---@field refusal? perilune.refusal

---Up to 100 items, all or none. Writes return true, or nil and the failure, with a reason for each item in order.
---Gets return the items in order, all as of one moment. A missing item is nil, and `n` is the number of gets.
---@param items perilune.transaction_item[]
---@param options? { token?: string, capacity?: perilune.capacity }
---@return true|{ n: integer, [integer]: perilune.item }|nil result
---@return string? sentence
---@return string? code
---@return perilune.cancellation_reason[]? reasons
---@return perilune.refusal? refusal  of the first reason that has one
---@overload fun(self: perilune.database, body: fun(db: perilune.database): ...): ...
function database:transact(items, options) end

---Runs as one transaction. It refuses by returning nil and a message, or false.
---@alias perilune.procedure fun(db: perilune.database, args: table<string, any>): any, string?

---Call a procedure. A repeated token returns the first result, and writes nothing.
---@param name string
---@param args? perilune.item
---@param options? { token?: string, caller?: string, wait_ms?: integer, on_failure?: "RETURN"|"DUPLICATE" }
---@return any result  true if the procedure returned nothing; nil if it failed
---@return string? message
---@return string? code
---@return table? duplicate
---@return perilune.refusal? refusal
function database:call(name, args, options) end

---Call a procedure that only reads. Modules do not have this method.
---@param name string
---@param args? perilune.item
---@param options? { caller?: string, on_failure?: "RETURN" }  without the latter, only a refusal is not raised
---@return any result  nil if the procedure returned nothing, or failed
---@return string? message
---@return string? code
---@return nil
---@return perilune.refusal? refusal
function database:read(name, args, options) end

---@class perilune.live_update
---@field version string
---@field result? any
---@field refusal? { message: string, code?: string, data?: any }

---Follow the result of a procedure that only reads. The iterator raises errors. Modules do not have this method.
---@param name string
---@param args? perilune.item
---@param options? { from?: string, wait_ms?: integer, caller?: string }  `from` is a version that is known
---@return fun(): perilune.live_update?
function database:subscribe(name, args, options) end

---In a procedure: discard this run, and run again when something that it has read changes, or at `time`.
---It returns instead if the caller does not wait any longer, or if `time` has passed.
---@param time? number|perilune.decimal|false  in seconds since 1970, like `perilune.now()`
function database:wait(time) end

---In a procedure: who is calling, or nil. A caller that a trusted client has named has no session.
---@type { id: string, session: string? }
database.caller = nil

---@class perilune.schedule_options
---@field owner any         the partition key, whose type selects the table
---@field key? string       by default a new id. A call with the same owner, procedure and key is replaced
---@field at? number        seconds since 1970; by default now
---@field retries? integer  0 to 10,000; by default 150

---Schedule a call, which takes effect exactly once. A client does not have this method.
---@param name string
---@param args table?
---@param options perilune.schedule_options
---@return string key
function database:schedule(name, args, options) end

---Delete a scheduled call, if there is one. A client does not have this method.
---@param name string
---@param options { owner: any, key: string }
---@return true
function database:unschedule(name, options) end

---Store a new session in the table that has `sessions = true`. A client does not have this method.
---@param id string  what `db.caller.id` will be
---@param seconds number
---@return string token
function database:open_session(id, seconds) end

---@class perilune.route_request
---@field method string
---@field path string
---@field params table<string, string>
---@field query table<string, string>
---@field headers table<string, string>  with names in lower case
---@field body string
---@field address string

---@class perilune.route_response
---@field status? integer  200 by default. From 400 on, nothing is written
---@field headers? table<string, string|number|string[]>
---@field body? string|perilune.binary
---@field json? any

---@alias perilune.route fun(db: perilune.database, request: perilune.route_request): perilune.route_response?, string?

---@class perilune.test_request
---@field method? string  "GET" by default
---@field path string     with its query
---@field headers? table<string, string>
---@field body? string
---@field address? string
---@field caller? string

---What the gateway would answer for a route. Only an embedded database has this method.
---@param request perilune.test_request
---@return { status: integer, headers: table<string, string|string[]>, body: string }
function database:request(request) end

---Run Lua code as a procedure, in which `db` and `args` are local variables. Modules do not have this method.
---@param source string
---@param args? perilune.item
---@param options? { token?: string }
---@return any result  true if the code returned nothing; nil if it failed
---@return string? message
---@return string? code
function database:eval(source, args, options) end

---@class perilune.record           the change of a write; the stream's view decides which images it has
---@field event "insert"|"modify"|"remove"
---@field shard integer              records of one partition key are in the same shard, in order
---@field sequence string            grows within a shard
---@field at number                  seconds since 1970
---@field by? "expiry"|"migration"   the database itself has deleted the expired item, or migrated it
---@field region? string             in a global table: where the write was made
---@field conflict? true             in a global table: `old` was written here, and has lost to this write
---@field keys perilune.item
---@field new? perilune.item
---@field old? perilune.item

---A call returns the next record. nil means that there is none for now; a later call goes on with newer ones.
---A failure raises: TrimmedDataAccessException when records were trimmed before they were read.
---@class perilune.tail
---@operator call: perilune.record?
local tail = {}
---The position after the last record. Another tail can begin there.
---@return string
function tail:position() end
---@return true
function tail:close() end

---@class perilune.tail_options
---@field from? "oldest"|"latest"|string  "oldest" by default: all that is kept; or a position
---@field wait_ms? integer                only for a client: how long a call waits for a record

---Read a table's stream: `for record in db:tail("Messages") do .. end`
---@param table string
---@param options? perilune.tail_options
---@return perilune.tail?
---@return string? sentence
---@return string? code
function database:tail(table, options) end

---@class perilune.index_definition
---@field partition_key? string|string[]   "Name:S"; absent: a local index, unless it has a text or a vector
---@field sort_key? string|string[]
---@field project? "all"|"keys_only"|string[]|fun(item: perilune.item): (perilune.item|perilune.item[])?
---@field from? string[]                   the attributes that a project function sees beside the keys
---@field unique? boolean                  no two items share its key; a global one with a function needs `version`
---@field ranked? boolean                  a local index on a number counts any range without reading its entries
---@field version? integer                 with a project function: the index is rebuilt only when this changes
---@field throughput? { read: integer, write: integer }
---@field vector? string                   makes it a vector index of this attribute
---@field dimensions? integer              of a vector index: 1 to 4096
---@field distance? "cosine"|"euclidean"|"dot_product"  of a vector index; "cosine" if unset
---@field filters? string[]                of a text or vector index: attributes for `where`, such as "Year:N"
---@field text? string[]|table<string, integer>  makes it a text index of these attributes, with weights from 1 to 100
---@field language? string                 of a text index, such as "english": other forms of a word match too

---@class perilune.http_request
---@field url string
---@field method? "GET"|"HEAD"|"POST"|"PUT"|"PATCH"|"DELETE"|"OPTIONS" by default POST with a body, else GET
---@field headers? table<string, string|number>
---@field body? string
---@field json? perilune.value         sent as JSON, instead of body
---@field timeout_ms? integer          10000 by default

---@class perilune.http_response
---@field status integer
---@field headers table<string, string> by lower-case name
---@field body string

---@class perilune.http_answer        what the option `http` of perilune.open returns
---@field status integer
---@field headers? table<string, string|number>
---@field body? string

---An argument of deliver functions and jobs. A status other than 2xx gives nil, a message and the response.
---@class perilune.http
---@field request fun(request: perilune.http_request): perilune.http_response?, string?, perilune.http_response?
---@field escape fun(text: string): string percent-encoding

---@alias perilune.declared_type string|perilune.refined_type  such as "S", or "L?" for an optional list

---@class (exact) perilune.refined_type
---@field type string
---@field integer? boolean
---@field min? number                 of a number, or else of a length
---@field max? number
---@field one_of? string[]|number[]
---@field of? perilune.declared_type  of a list's elements, or of a map's values
---@field fields? table<string, perilune.declared_type>

---@class perilune.procedure_definition
---@field args? table<string, perilune.declared_type>
---@field result? perilune.declared_type
---@field callers? "anyone"|"signed_in"  lets the gateway reach it
---@field route? string                  such as "GET /users/:name". Then `run` is a perilune.route
---@field run perilune.procedure

---@class perilune.job_definition
---@field cron? string                 such as "0 3 * * *". Without it, the job runs only on request
---@field zone? string                 of the schedule, such as "Europe/Berlin". UTC by default
---@field run fun(db: table, http: perilune.http, due: integer): any, string?
---@field retries? integer             5 by default
---@field paused? boolean
---@field region? string               the only region in which it is scheduled

---@class perilune.trigger_definition
---@field on? ("insert"|"modify"|"remove"|"conflict")[]
---@field from? "here"|"all"          in a global table: whose writes it gets. "here" by default
---@field region? string              the only region in which it runs
---@field run? fun(records: table[], db: table)
---@field deliver? fun(record: table, db: table, http: perilune.http): any, string? instead of run
---@field ordered? boolean            with deliver: if false, later records do not wait for one that has failed
---@field lambda? string              instead of run: the URL that invokes a Lambda handler
---@field partial? boolean            with lambda: the handler may return batchItemFailures
---@field wait_for_handler? boolean   with lambda: a call that has not reached the handler uses up no retry
---@field concurrency? integer        with lambda: the most calls at once. 1 by default
---@field paused? boolean
---@field filter? fun(record: table): boolean
---@field batch? integer
---@field batch_window_ms? integer
---@field retries? integer
---@field max_age_s? integer
---@field parallel? integer

---Modules and define may have functions; create_table and alter_table take data.
---@class perilune.table_definition
---@field table string
---@field attach? true                only adds functions to a table that is defined elsewhere
---@field schedule? boolean           the table holds scheduled calls, and gets its sort key from that
---@field sessions? boolean           the table holds sessions, and gets its keys and ttl from that
---@field partition_key? string       "Name:S", "Name:N" or "Name:B". Required without attach or sessions
---@field sort_key? string
---@field ttl? string
---@field stream? "keys_only"|"new_image"|"old_image"|"new_and_old_images"|false
---@field throughput? { read: integer, write: integer }
---@field deletion_protection? boolean
---@field recovery_days? integer|false 1 to 35: the period to which the table can be restored. If omitted, it is kept
---@field regions? string[]           makes it a global table on servers with --regions
---@field dynamodb? table<string, perilune.value> kept for DynamoDB's API and returned unchanged
---@field attributes? table<string, string> types such as "S", or "L?" for an optional list
---@field indexes? table<string, perilune.index_definition>
---@field migrations? { name: string, raw: boolean?, run: fun(item: perilune.item): perilune.item? }[] each runs once
---@field before_write? fun(old: perilune.item?, new: perilune.item?): perilune.item?, string?
---@field conditions? table<string, fun(old: perilune.item?, new: perilune.item?, args: perilune.value): boolean>
---@field triggers? table<string, perilune.trigger_definition>
---@field procedures? table<string, perilune.procedure|perilune.procedure_definition>
---@field jobs? table<string, perilune.job_definition>

---Records that a trigger could not handle, as items with id, error and attempts; the oldest first in each partition.
---@param source string               "table/trigger"
---@param options? { limit?: integer, after?: perilune.item }
---@return { items: perilune.item[], last_key?: perilune.item }?
---@return string? sentence
---@return string? code
function database:dead_letters(source, options) end
---Run them again. Those that succeed are deleted.
---@param source string
---@param id? string                  one of them; all when absent
---@param options? { force?: boolean } `force` also runs those that a later record has overtaken
---@return { replayed: integer, failed: integer, error?: string, skipped?: integer, overtaken?: integer,
---          warning?: string }?
---@return string? sentence
---@return string? code
function database:replay_dead_letters(source, id, options) end
---@param source string
---@param id? string
---@return { purged: integer }?
---@return string? sentence
---@return string? code
function database:purge_dead_letters(source, id) end
---Run a job now, and wait until it has finished.
---@param name string
---@return true?
---@return string? message
---@return string? code
function database:run_job(name) end
---Stop a job's current run, and wait until it has ended.
---@param name string
---@return { stopped: boolean }?
---@return string? message
---@return string? code
function database:stop_job(name) end
---Run the triggers and jobs that are due. A call that writes does this itself, for about 100 ms at most.
---@return integer? ms until one is due; 0 when one is due now, nil when none is
function database:run_triggers() end
---Run all triggers, jobs, expiry and interval syncs that are due.
---@return integer? ms until it should be called again; nil when nothing is pending
function database:run_due() end

---@class perilune.routines           a definition without a table
---@field procedures? table<string, perilune.procedure|perilune.procedure_definition>
---@field jobs? table<string, perilune.job_definition>

---Create or update a table, procedures and jobs, whose functions are closures.
---@param definition perilune.table_definition|perilune.routines
---@return true?
---@return string? message
---@return string? code
function database:define(definition) end
---@param definition perilune.table_definition
---@return true|table|nil
---@return string? sentence
---@return string? code
function database:create_table(definition) end
---@param table string
---@param changes table               fields to change; perilune.null removes one
---@return true|table|nil
---@return string? sentence
---@return string? code
function database:alter_table(table, changes) end
---@param table string
---@return true?
---@return string? sentence
---@return string? code
function database:drop_table(table) end
--- Enable what this release adds in a database of an earlier one, which cannot open it afterwards.
---@return { enabled: string[] }?
---@return string? sentence
---@return string? code
function database:upgrade() end
---@param table string
---@return table? definition and figures
---@return string? sentence
---@return string? code
function database:describe(table) end
---@return string[] names
function database:tables() end

---@class perilune.check            what was checked, and its faults
---@field ok boolean
---@field tables integer
---@field items integer
---@field index_entries integer
---@field expiries integer
---@field stream_records integer
---@field faults string[]

---Write a backup into a new or empty directory. Only for an embedded database.
---@param path string
---@return true?
---@return string? message
---@return string? code
function database:backup(path) end
---Compare all stored data with each other.
---@return perilune.check?
---@return string? sentence
---@return string? code
function database:check() end
---@param table? string
---@return table<string, any>
function database:stats(table) end
---Load the scripts directory again. When the new modules are wrong, the old ones stay.
---@return true?
---@return string? sentence
---@return string? code
function database:reload() end
---List what a reload would create, rebuild or discard. Nothing changes.
---@return { changes: table[], migrations: table[]?, warnings: table[]? }?
---@return string? sentence
---@return string? code
function database:check_reload() end
---@return true
function database:close() end
---Send the requests that `fill` makes together. Each result is the list of what its method would have returned.
---@param fill fun(pipeline: perilune.database) may call the methods that are one request; they return nothing
---@return { n: integer, [integer]: any }[] results
function database:pipeline(fill) end
---The identity that all nodes of the database share.
---@return string
function database:identity() end

---A database on a server. A write that fails with UnknownOutcomeException may have been applied.
---@class perilune.client: perilune.database

return perilune

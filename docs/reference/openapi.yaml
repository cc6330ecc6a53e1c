openapi: 3.1.0
info:
  title: Coatcheck HTTP API
  version: "1"
  description: Served on `http-listen` when `http-api` is set.
servers: [{url: /}]
security: [{bearer: []}, {basic: []}, {apiKey: []}, {}]

paths:
  /v1/kv/{path}:
    parameters:
      - name: path
        in: path
        required: true
        description: The key; any bytes, percent-encoded.
        schema: {type: string}
      - name: key
        in: query
        description: The key, if the path is `/v1/kv/`. For keys such as `..`.
        schema: {type: string}
      - $ref: "#/components/parameters/keyspace"
      - $ref: "#/components/parameters/timeout_ms"
      - name: If-Match
        in: header
        description: A version in double quotes, or `*` for any version.
        schema: {type: string}
      - name: If-None-Match
        in: header
        description: Versions for a read; `*` to write only a missing key.
        schema: {type: string}
    get:
      operationId: getKey
      summary: Read a value
      parameters:
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/stale"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "304": {$ref: "#/components/responses/Version"}
        "404": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    head:
      operationId: headKey
      summary: Read a value's version, size and expiry
      parameters:
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/stale"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "304": {$ref: "#/components/responses/Version"}
        default: {description: An error.}
    put:
      operationId: putKey
      summary: Store a value of up to 16 MiB, or the cluster's value-limit
      parameters:
        - $ref: "#/components/parameters/ttl_ms"
        - $ref: "#/components/parameters/keep_ttl"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        content: {application/octet-stream: {}}
      responses:
        "204": {$ref: "#/components/responses/Version"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: incrementKey
      summary: Add to a counter; a missing key counts as 0
      parameters:
        - name: incr
          in: query
          required: true
          schema: {type: integer, format: int64}
        - $ref: "#/components/parameters/ttl_ms"
        - $ref: "#/components/parameters/keep_ttl"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      responses:
        "200":
          description: The new value.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
          content:
            text/plain:
              schema: {type: string, pattern: "^-?[0-9]+$"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteKey
      summary: Delete a key of any type
      parameters:
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      responses:
        "204": {description: Deleted.}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}

  /v1/json/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: The key; any bytes, percent-encoded.
        schema: {type: string}
      - name: key
        in: query
        description: The key, if the path is `/v1/json/`. For keys such as `..`.
        schema: {type: string}
      - $ref: "#/components/parameters/keyspace"
      - $ref: "#/components/parameters/timeout_ms"
      - name: If-Match
        in: header
        description: A version in double quotes, or `*` for any version.
        schema: {type: string}
      - name: If-None-Match
        in: header
        description: Versions for a read; `*` to write only a missing key.
        schema: {type: string}
      - name: path
        in: query
        description: >-
          A part of the document. A read returns an array of all matches of a
          path that begins with `$`, or the first match of one with a dot.
        schema: {type: string, pattern: "^[$.]", maxLength: 4096}
    get:
      operationId: getDocument
      summary: Read a JSON document, or a part of it
      parameters:
        - $ref: "#/components/parameters/indent"
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/stale"
      responses:
        "200": {$ref: "#/components/responses/Document"}
        "304": {$ref: "#/components/responses/Version"}
        "404": {$ref: "#/components/responses/Error"}
        "409": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    head:
      operationId: headDocument
      summary: Read a document's version, size and expiry
      parameters:
        - $ref: "#/components/parameters/indent"
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/stale"
      responses:
        "200": {$ref: "#/components/responses/Document"}
        "304": {$ref: "#/components/responses/Version"}
        default: {description: An error.}
    put:
      operationId: putDocument
      summary: Store a document, or set the values at a path
      parameters:
        - $ref: "#/components/parameters/ttl_ms"
        - $ref: "#/components/parameters/keep_ttl"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content: {application/json: {schema: {}}}
      responses:
        "204": {$ref: "#/components/responses/Version"}
        "400": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    patch:
      operationId: patchDocument
      summary: Apply a merge patch (RFC 7396)
      parameters:
        - $ref: "#/components/parameters/ttl_ms"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content: {application/merge-patch+json: {schema: {}}}
      responses:
        "204": {$ref: "#/components/responses/Edited"}
        "412": {$ref: "#/components/responses/Error"}
        "415": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDocument
      summary: Delete a document, or the values at a path
      parameters:
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      responses:
        "204": {$ref: "#/components/responses/Edited"}
        "404": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}

  /v1/kv:
    get:
      operationId: scan
      summary: List keys in order
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/begin"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/keys_only"
        - $ref: "#/components/parameters/cursor"
        - {name: match, in: query, description: A glob., schema: {type: string}}
        - name: delimiter
          in: query
          description: Groups keys that contain these bytes after the prefix.
          schema: {type: string, maxLength: 64}
        - name: type
          in: query
          schema:
            type: string
            enum: [string, hash, set, zset, list, stream, json, bloom,
                   ReJSON-RL, MBbloom--]
        - $ref: "#/components/parameters/position"
        - name: budget_ms
          in: query
          description: Ends the scan with a cursor after about this time.
          schema: {type: integer, minimum: 1, maximum: 60000}
        - name: snapshot
          in: query
          description: >-
            By default, a scan shows one moment if it can. True insists on that,
            also on the pages that the cursor leads to; if that state is lost,
            the scan fails with COMPACTED. False takes no snapshot.
          schema: {type: boolean}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}}
        - {name: reverse, in: query, schema: {type: boolean}}
        - $ref: "#/components/parameters/documents"
        - $ref: "#/components/parameters/stale"
      responses:
        "200":
          description: >-
            One Entry or Prefix per line, then ScanEnd. After an Error line,
            the connection closes and the body stays incomplete.
          content:
            application/x-ndjson:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Entry"
                  - $ref: "#/components/schemas/Prefix"
                  - $ref: "#/components/schemas/ScanEnd"
                  - $ref: "#/components/schemas/Error"
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteRange
      summary: Delete the keys of a prefix, pattern or range; not atomic
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/begin"
        - $ref: "#/components/parameters/end"
        - {name: match, in: query, description: A glob., schema: {type: string}}
        - name: all
          in: query
          description: Selects all keys, instead of the parameters above.
          schema: {type: boolean}
        - {name: dry_run, in: query, schema: {type: boolean}}
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      responses:
        "200":
          description: The number of keys.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                properties:
                  deleted: {type: integer}
                  would_delete: {type: integer}
        "400": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}

  /v1/cursor:
    delete:
      operationId: releaseCursor
      summary: Release the snapshot of a scan's cursor
      description: Takes the query that would continue the scan.
      parameters:
        - {name: cursor, in: query, required: true, schema: {type: string}}
        - {name: snapshot, in: query, schema: {type: boolean}}
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/begin"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/position"
        - {name: match, in: query, schema: {type: string}}
        - {name: delimiter, in: query, schema: {type: string, maxLength: 64}}
        - {name: type, in: query, schema: {type: string}}
        - {name: reverse, in: query, schema: {type: boolean}}
      responses:
        "204": {description: The snapshot ends soon or is already gone.}
        default: {$ref: "#/components/responses/Error"}

  /v1/watch:
    get:
      operationId: watch
      summary: Follow the changes of a key, a prefix or a range
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/begin"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/keys_only"
        - $ref: "#/components/parameters/cursor"
        - {name: key, in: query, schema: {type: string}}
        - name: oldest
          in: query
          description: Without a cursor, start at the oldest stored change.
          schema: {type: boolean}
        - $ref: "#/components/parameters/documents"
        - name: previous
          in: query
          description: Add each change's previous value.
          schema: {type: boolean}
        - name: transactions
          in: query
          description: Deliver each transaction whole, and mark its last event.
          schema: {type: boolean}
        - name: Last-Event-ID
          in: header
          description: Resume after this event. Overrides `cursor`.
          schema: {type: string}
      responses:
        "200":
          description: >-
            The data is an Entry for the events put, delete and expire, an Error
            for failure and interrupted, and empty for ready and progress.
          content:
            text/event-stream:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Entry"
                  - $ref: "#/components/schemas/Error"
                  - {type: object, maxProperties: 0}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: The lock's key; any bytes, percent-encoded.
        schema: {type: string}
      - name: key
        in: query
        description: The key, if the path is `/v1/locks/`.
        schema: {type: string}
      - $ref: "#/components/parameters/keyspace"
      - $ref: "#/components/parameters/timeout_ms"
      - $ref: "#/components/parameters/idempotency_key"
    post:
      operationId: acquireLock
      summary: Acquire a lock; ttl_ms is required, and at least 10
      parameters:
        - $ref: "#/components/parameters/ttl_ms"
        - name: wait_ms
          in: query
          description: How long to wait in line.
          schema: {type: integer, minimum: 0, maximum: 3600000, default: 0}
        - name: owner
          in: query
          description: The key's value; by default the client's address.
          schema: {type: string}
      responses:
        "200":
          description: The fencing token, and how long the lock is safe to use.
          content:
            application/json:
              schema:
                type: object
                required: [token, valid_ms]
                properties:
                  token: {type: string, pattern: "^[0-9]+$"}
                  valid_ms: {type: integer}
        "409": {$ref: "#/components/responses/Error"}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: renewLock
      summary: Renew a lock; ttl_ms is required, and at least 10
      parameters:
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/ttl_ms"
      responses:
        "204": {description: Renewed.}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: releaseLock
      summary: Release a lock
      parameters:
        - $ref: "#/components/parameters/token"
      responses:
        "204": {description: Released.}
        "412": {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}

  /v1/txn:
    post:
      operationId: transact
      summary: Run `then` if all conditions hold, and otherwise `else`
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                if:
                  type: array
                  items:
                    type: object
                    description: A key, and one of version, value and number.
                    properties:
                      key: {type: string}
                      key_base64: {type: string}
                      is: {enum: ["=", "!=", "<", ">", "<=", ">="]}
                      version: {type: string}
                      value: {type: string}
                      value_base64: {type: string}
                      number: {type: string}
                fence:
                  type: array
                  maxItems: 1
                  items:
                    type: object
                    required: [token]
                    properties:
                      key: {type: string}
                      key_base64: {type: string}
                      token: {type: string}
                then: {$ref: "#/components/schemas/Operations"}
                else: {$ref: "#/components/schemas/Operations"}
      responses:
        "200":
          description: The list that ran, and a result for each operation.
          content:
            application/json:
              schema:
                type: object
                required: [ran, results]
                properties:
                  ran: {enum: [then, else]}
                  failed_condition:
                    type: integer
                    description: An index into `if`.
                  results:
                    type: array
                    items:
                      type: object
                      required: [status, version]
                      properties:
                        status: {enum: [OK, NOT_FOUND]}
                        version: {type: string}
                        value: {type: string}
                        value_base64: {type: string}
        default: {$ref: "#/components/responses/Error"}

  /v1/status:
    get:
      operationId: status
      summary: Report on the cluster; requires the right operate
      responses:
        "200":
          description: The output of `coatcheck -o json status`.
          content:
            application/json:
              schema:
                type: object
                required: [nodes]
                properties:
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [node, reachable]
                      properties:
                        node: {type: integer}
                        reachable: {type: boolean}
        default: {$ref: "#/components/responses/Error"}

  /console/api/doctor:
    get:
      operationId: doctor
      summary: Run the production checks; requires http-console and operate
      responses:
        "200":
          description: Like `coatcheck -o json doctor`. May change.
          content:
            application/json:
              schema: {type: object, required: [ok, findings, skipped]}
        default: {$ref: "#/components/responses/Error"}

  /v1/openapi.yaml:
    get:
      operationId: openapi
      summary: Describe the API
      responses:
        "200":
          description: This file.
          content: {application/yaml: {}}
        default: {$ref: "#/components/responses/Error"}

  /redis:
    post:
      operationId: redis
      summary: Run a Redis command
      description: >-
        In this path and those below it, `/redis/keyspace/NAME` or
        `/redis/db/N` may replace `/redis` to select a keyspace.
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/db"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Command"}
      responses:
        "200": {$ref: "#/components/responses/Result"}
        default: {$ref: "#/components/responses/RedisError"}

  /redis/pipeline:
    post:
      operationId: redisPipeline
      summary: Run Redis commands in order
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/db"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Commands"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        default: {$ref: "#/components/responses/RedisError"}

  /redis/multi-exec:
    post:
      operationId: redisTransaction
      summary: Run Redis commands as one transaction
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/db"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Commands"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        default: {$ref: "#/components/responses/RedisError"}

  /redis/{path}:
    parameters:
      - name: path
        in: path
        required: true
        description: The command and its arguments, separated by slashes.
        schema: {type: string}
      - $ref: "#/components/parameters/keyspace"
      - $ref: "#/components/parameters/db"
      - $ref: "#/components/parameters/encoding"
    get:
      operationId: redisRead
      summary: Run a Redis command that only reads
      responses:
        "200": {$ref: "#/components/responses/Result"}
        "405": {$ref: "#/components/responses/RedisError"}
        default: {$ref: "#/components/responses/RedisError"}
    post:
      operationId: redisPath
      summary: Run a Redis command; a body is one more argument
      description: SUBSCRIBE, PSUBSCRIBE and MONITOR return server-sent events.
      parameters:
        - $ref: "#/components/parameters/fence"
        - $ref: "#/components/parameters/idempotency_key"
      requestBody:
        content: {application/octet-stream: {}}
      responses:
        "200": {$ref: "#/components/responses/Result"}
        default: {$ref: "#/components/responses/RedisError"}

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    basic: {type: http, scheme: basic}
    apiKey:
      type: apiKey
      in: header
      name: X-API-Key
      description: A token. Ignored beside Authorization or a console session.

  parameters:
    keyspace:
      name: keyspace
      in: query
      description: The keyspace's name.
      schema: {type: string, default: default}
    timeout_ms:
      name: timeout_ms
      in: query
      description: Of a request, a page of a scan, or the start of a watch.
      schema: {type: integer, minimum: 1, maximum: 60000, default: 10000}
    ttl_ms:
      name: ttl_ms
      in: query
      description: The key expires after this time.
      schema: {type: integer, minimum: 1, maximum: 1000000000000000}
    token:
      name: token
      in: query
      required: true
      description: The lock's fencing token.
      schema: {type: integer, format: int64, minimum: 1}
    fence:
      name: fence
      in: query
      description: A lock's token; 409 if the key has seen a higher one.
      schema: {type: integer, format: int64, minimum: 1}
    keep_ttl:
      name: keep_ttl
      in: query
      description: Keep the key's expiry if it has one.
      schema: {type: boolean}
    position:
      name: position
      in: query
      description: >-
        Return a cursor from which a watch continues after this read: in the
        header `Coatcheck-Position`, also with 404, or in a scan's last line.
      schema: {type: boolean}
    indent:
      name: indent
      in: query
      description: Spaces per level. With 0, the text is compact.
      schema: {type: integer, minimum: 0, maximum: 8, default: 0}
    prefix:
      name: prefix
      in: query
      description: Only keys that begin with this.
      schema: {type: string}
    begin:
      name: begin
      in: query
      description: No keys before this one.
      schema: {type: string}
    end:
      name: end
      in: query
      description: Only keys before this one.
      schema: {type: string}
    documents:
      name: documents
      in: query
      description: Give JSON documents of up to 1 MiB their text as the value.
      schema: {type: boolean}
    stale:
      name: stale
      in: query
      description: Read this node's own replica, which may be out of date.
      schema: {type: boolean}
    keys_only:
      name: keys_only
      in: query
      description: Omit the values.
      schema: {type: boolean}
    cursor:
      name: cursor
      in: query
      description: Continue an earlier request for the same keys.
      schema: {type: string}
    db:
      name: db
      in: query
      description: A Redis database, instead of `keyspace`.
      schema: {type: integer, minimum: 0}
    idempotency_key:
      name: Idempotency-Key
      in: header
      description: >-
        For 270 seconds, the same user can repeat the request at any node without
        executing it twice. A different write with the same key gets 422. A
        pipeline with a key runs as a transaction.
      schema:
        type: string
        pattern: '^("?)[!#-+\--\[\]-~]{1,255}\1$'
    encoding:
      name: Upstash-Encoding
      in: header
      description: Encode the strings in results, except for a result of OK.
      schema: {type: string, enum: [base64]}

  headers:
    ETag:
      description: The key's version.
      required: true
      schema: {type: string, pattern: '^"[0-9]+"$'}

  responses:
    Value:
      description: The value.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Coatcheck-Expires-At-Ms:
          description: When the key expires, since 1970.
          schema: {type: string, pattern: "^[0-9]+$"}
        Coatcheck-Position:
          description: The cursor for a watch, if `position` is set.
          schema: {type: string}
        Coatcheck-Ttl-Ms:
          description: The time until the key expires.
          schema: {type: string, pattern: "^[0-9]+$"}
      content: {application/octet-stream: {}}
    Document:
      description: The JSON text.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Coatcheck-Expires-At-Ms:
          description: When the key expires, since 1970.
          schema: {type: string, pattern: "^[0-9]+$"}
        Coatcheck-Position:
          description: The cursor for a watch, if `position` is set.
          schema: {type: string}
        Coatcheck-Ttl-Ms:
          description: The time until the key expires.
          schema: {type: string, pattern: "^[0-9]+$"}
      content: {application/json: {schema: {}}}
    Edited:
      description: Done.
      headers:
        ETag:
          description: The new version, if the document was written.
          schema: {type: string, pattern: '^"[0-9]+"$'}
    Version:
      description: The key's version, without its value.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
    Error:
      description: An error.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    Result:
      description: The command's result.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Result"}
    Results:
      description: A result or an error for each command.
      content:
        application/json:
          schema:
            type: array
            items:
              oneOf:
                - $ref: "#/components/schemas/Result"
                - $ref: "#/components/schemas/RedisError"
    RedisError:
      description: An error.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/RedisError"}

  schemas:
    Entry:
      type: object
      required: [version]
      oneOf: [{required: [key]}, {required: [key_base64]}]
      additionalProperties: false
      properties:
        key: {type: string}
        key_base64: {type: string, contentEncoding: base64}
        version: {type: string, pattern: "^[0-9]+$"}
        type:
          type: string
          enum: [string, hash, set, zset, list, stream, ReJSON-RL, MBbloom--,
                 bitmap]
        value: {type: string}
        value_base64: {type: string, contentEncoding: base64}
        size: {type: integer, description: Only in scans.}
        length: {type: integer, description: Elements; only in scans.}
        expires_at_ms: {type: [integer, "null"], description: Only in scans.}
        value_omitted: {const: true}
        previous: {type: [string, "null"], description: Null if it was absent.}
        previous_base64: {type: string, contentEncoding: base64}
        previous_too_large: {const: true}
        previous_type: {const: ReJSON-RL}
        group: {type: integer, description: Only with `transactions`.}
        last: {const: true, description: It ends its transaction.}
        evicted: {const: true, description: Only in delete events.}
        index:
          type: integer
          description: Orders the events of one version. Omitted if it is 0.
    Prefix:
      type: object
      oneOf: [{required: [prefix]}, {required: [prefix_base64]}]
      additionalProperties: false
      properties:
        prefix: {type: string}
        prefix_base64: {type: string, contentEncoding: base64}
    Operations:
      type: array
      items:
        type: object
        required: [op]
        properties:
          op: {enum: [get, set, del, incr, append, expire]}
          key: {type: string}
          key_base64: {type: string}
          value: {type: string}
          value_base64: {type: string}
          by: {type: integer, format: int64, default: 1}
          ttl_ms: {type: integer, minimum: 1}
    ScanEnd:
      type: object
      required: [done, count, cursor, snapshot]
      additionalProperties: false
      properties:
        done: {const: true}
        count: {type: integer}
        cursor: {type: [string, "null"], description: Null if no key is left.}
        snapshot: {type: boolean, description: The keys show one moment.}
        position: {type: string, description: The cursor for a watch.}
    Error:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message, maybe_executed]
          properties:
            code: {type: string, pattern: "^[A-Z_]+$"}
            message: {type: string}
            maybe_executed: {type: boolean}
        cursor: {type: string, description: Where an interrupted scan resumes.}
        position: {type: string, description: The cursor for a watch.}
        deleted: {type: integer, description: Keys deleted before the error.}
    Command:
      type: array
      minItems: 1
      items:
        oneOf:
          - type: [string, number, boolean]
          - type: object
            required: [base64]
            properties:
              base64: {type: string, contentEncoding: base64}
    Commands:
      type: array
      items: {$ref: "#/components/schemas/Command"}
    Result:
      type: object
      required: [result]
      properties:
        result: {type: [string, number, array, "null"]}
    RedisError:
      type: object
      required: [error]
      properties:
        error: {type: string}

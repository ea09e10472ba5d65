package connect

var jdbcRules = []Rule{
	translated("connection.url connection.user connection.password", "`dsn`, `user` and `password` of a PostgreSQL or MySQL sink, or SQLite's `path`."),
	translated("table.name.format table.name.normalize topics.to.tables.mapping quote.sql.identifiers sql.quote.identifiers", "`table`"),
	translated("insert.mode", "`mode`. The value `update` is refused."),
	translated("pk.mode pk.fields", "`key`"),
	translated("delete.enabled", "`deleteOnNil`. Without it, tombstones are skipped."),
	translated("auto.create auto.evolve", "`create` and `addColumns`."),
	translated("fields.whitelist", "`mapping.include`"),
	translated("db.timezone", "`mapping.timeZone`"),
	translated("string.output.value.column.name", "The column for a value that is text."),
	refused("timestamp.fields.list", "", "use TimestampConverter instead"),
	refused("jdbc.credentials.provider.*", "DefaultJdbcCredentialsProvider", noCustomCode),
	irrelevant("batch.size max.retries retry.backoff.ms connection.attempts connection.backoff.ms dialect.name table.types trim.sensitive.log " +
		"mssql.use.merge.holdlock replace.null.with.default date.timezone date.calendar.system timestamp.precision.mode"),
}

var debeziumRules = []Rule{
	translated("connection.url connection.username connection.password", "`dsn`, `user` and `password` of a PostgreSQL or MySQL sink."),
	translated("collection.name.format table.name.format quote.identifiers", "`table`"),
	translated("insert.mode", "`mode`. The value `update` is refused."),
	translated("primary.key.mode primary.key.fields", "`key`. The mode `record_header` is refused."),
	translated("delete.enabled truncate.enabled", "`deleteOnNil` and `mapping.when`. A truncate event is skipped, or refused if it is enabled. To apply it, set [`truncates`](../reference/cdc.md#truncates) yourself."),
	translated("schema.evolution", "`create` and `addColumns`."),
	translated("field.include.list field.exclude.list", "`mapping.include` and `exclude`."),
	refused("use.time.zone database.time_zone", "UTC", "Forebay writes change events in UTC"),
	refused("collection.naming.strategy table.naming.strategy column.naming.strategy",
		"DefaultCollectionNamingStrategy DefaultTableNamingStrategy DefaultColumnNamingStrategy", noCustomCode),
	refused("collection.table.format", "${table}", "use collection.name.format instead"),
	refused("cloud.events.schema.name.pattern", "", "Forebay does not unwrap CloudEvents"),
	irrelevant("batch.size use.reduction.buffer flush.max.retries flush.retry.delay.ms connection.pool.* connection.provider connection.restart.on.errors " +
		"hibernate.dialect hibernate.c3p0.* dialect.*"),
}

var s3Rules = []Rule{
	translated("s3.bucket.name s3.region store.url s3.path.style.access.enabled", "`bucket`, `region`, `endpoint` and `addressingStyle`."),
	translated("aws.access.key.id aws.secret.access.key s3.credentials.provider.class s3.credentials.provider.sts.*", "`accessKey`, `secretKey`, `roleARN` and `externalId`."),
	translated("s3.ssea.name s3.sse.kms.key.id", "`encryption` and `kmsKey`."),
	translated("topics.dir", "`prefix`, together with the topic."),
	translated("partitioner.class partition.field.name path.format partition.duration.ms timezone timestamp.extractor timestamp.field",
		"`path`, `timeZone` and `timeColumn`, for the default, field, daily, hourly and time-based partitioners."),
	translated("format.class s3.compression.type parquet.codec format.bytearray.separator", "`format` and `compression`. `AvroFormat` is refused."),
	translated("rotate.schedule.interval.ms rotate.interval.ms", "`gather.time`, which is five minutes if neither is set."),
	translated("behavior.on.null.values", "`mapping.when`. The value `write` is refused."),
	refused("store.kafka.keys store.kafka.headers", "false", "Forebay writes no separate objects for keys and headers"),
	refused("s3.object.tagging s3.acl.canned s3.sse.customer.key s3.wan.mode", "false", "the S3 sink has no equivalent"),
	refused("s3.proxy.*", "", "set HTTPS_PROXY for Forebay instead"),
	refused("directory.delim", "/", "Forebay separates folders with slashes"),
	refused("s3.schema.partition.affix.type", "NONE", "Forebay has no folders for schemas"),
	refused("schema.compatibility", "NONE BACKWARD FULL", "Forebay does not project records onto an older schema"),
	refused("json.decimal.format", "BASE64", "Forebay keeps the decimals of JSON as they arrive"),
	irrelevant("storage.class flush.size locale file.delim filename.offset.zero.pad.width format.bytearray.extension s3.part.* s3.compression.level s3.send.digest " +
		"*retry.backoff.ms s3.http.send.expect.continue s3.elastic.buffer.* s3.object.tagging.* s3.object.behavior.on.tagging.error shutdown.timeout.ms " +
		"schemas.cache.config enhanced.avro.schema.support connect.meta.data avro.codec schema.generator.class keys.format.class headers.format.class " +
		"report.null.values.to.dlq enable.conditional.writes max.files.scan.limit max.write.duration.ms rotate.file.on.partition.change partitioner.max.open.files"),
}

var searchRules = []Rule{
	translated("connection.url connection.username connection.password", "`url`, `fallbackURLs`, `user` and `password`."),
	translated("elastic.https.ssl.* connection.ssl.*", "`tls`. Trust stores and key stores must be in PEM format."),
	translated("aws.*", "`sigv4`"),
	translated("key.ignore topic.key.ignore key.ignore.id.strategy", "`key`, which gives the connector's IDs: the record's key, or `TOPIC+PARTITION+OFFSET`."),
	translated("write.method index.write.method", "`absent` and `order`."),
	translated("behavior.on.null.values", "`deleteOnNil` or `mapping.when`."),
	translated("behavior.on.malformed.documents drop.invalid.message", "`refused = \"park\"`"),
	translated("schema.ignore topic.schema.ignore", "No key, because Forebay never creates an index's mapping."),
	refused("data.stream.type data.stream.dataset data.stream.enabled external.resource.usage existing.resource.type routing.type external.version.header",
		"none false disabled", "the import has no translation for it, so configure this sink yourself"),
	refused("compact.map.entries", "true", "Forebay writes a map as an object"),
	refused("proxy.host", "", "set HTTPS_PROXY for Forebay instead"),
	refused("kerberos.* trust.all.certificates connection.trust.all.certificates", "false", "the OpenSearch sink has no equivalent"),
	irrelevant("type.name batch.size bulk.size.bytes max.in.flight.requests max.buffered.records max.retries *.ms flush.synchronously connection.compression " +
		"elastic.security.protocol behavior.on.version.conflict use.autogenerated.ids data.stream.* data.streams.* proxy.* max.external.resource.mappings"),
}

var icebergRules = []Rule{
	translated("iceberg.catalog.type iceberg.catalog.catalog-impl iceberg.catalog.uri iceberg.catalog.warehouse", "`catalog` and `warehouse`. Only a REST catalog is supported."),
	translated("iceberg.catalog.token iceberg.catalog.credential iceberg.catalog.oauth2-server-uri iceberg.catalog.scope iceberg.catalog.audience iceberg.catalog.header.* "+
		"iceberg.catalog.rest.auth.type iceberg.catalog.rest.sigv4-enabled iceberg.catalog.rest.signing-name iceberg.catalog.rest.signing-region", "`token`, `oauth`, `headers` and `sigv4`."),
	translated("iceberg.catalog.s3.endpoint iceberg.catalog.s3.path-style-access iceberg.catalog.s3.access-key-id iceberg.catalog.s3.secret-access-key "+
		"iceberg.catalog.s3.session-token iceberg.catalog.client.region", "`s3`"),
	translated("iceberg.tables iceberg.tables.dynamic-enabled iceberg.tables.route-field iceberg.table.*.route-regex",
		"`table` and `mapping.when`, with a sink for each listed table, or with placeholders."),
	translated("iceberg.tables.auto-create-enabled iceberg.tables.auto-create-props.* iceberg.tables.default-partition-by iceberg.table.*.partition-by",
		"`create`, `properties` and `partitionBy`."),
	translated("iceberg.tables.evolve-schema-enabled", "`addColumns`"),
	translated("iceberg.tables.write-props.write.parquet.compression-codec", "`compression`"),
	translated("iceberg.control.commit.interval-ms", "`gather.time`"),
	refused("iceberg.tables.default-commit-branch iceberg.table.*.commit-branch", "main", "Forebay writes only to the main branch"),
	refused("iceberg.tables.upsert-mode-enabled iceberg.tables.cdc-field", "false", "Apache's connector only appends, so configure a sink that upserts yourself"),
	refused("iceberg.tables.write-props.*", "", "set it as a property of the table instead"),
	refused("iceberg.hadoop.* iceberg.hadoop-conf-dir", "", "configure the storage in the sink's own keys instead"),
	irrelevant("iceberg.catalog iceberg.catalog.io-impl iceberg.control.* iceberg.kafka.* iceberg.coordinator* iceberg.connect.group-id iceberg.tables.default-id-columns " +
		"iceberg.table.*.id-columns iceberg.tables.schema-force-optional iceberg.tables.schema-case-insensitive iceberg.tables.replace-null-with-default"),
}

var fileStreamRules = []Rule{
	translated("file", "A file sink for the directory `FILE.d`, or a stdout sink if the setting is missing."),
}

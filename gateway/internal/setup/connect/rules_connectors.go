package connect

var jdbcRules = []Rule{
	translated("connection.url connection.user connection.password", "`dsn`, `user` and `password` of a PostgreSQL or MySQL sink, or SQLite's `path`."),
	translated("table.name.format table.name.normalize topics.to.tables.mapping quote.sql.identifiers sql.quote.identifiers", "`table`"),
	translated("insert.mode", "`mode`. The value `update` is refused."),
	translated("pk.mode pk.fields", "`key` and `mapping.recordKey`."),
	translated("delete.enabled", "`deleteOnNil`. Without it, tombstones are skipped."),
	translated("auto.create auto.evolve", "`create` and `addColumns`."),
	translated("fields.whitelist", "`mapping.include`"),
	translated("db.timezone", "`mapping.timeZone`"),
	translated("string.output.value.column.name", "The column for a value that is text."),
	refused("timestamp.fields.list", "", "use TimestampConverter instead"),
	refused("jdbc.credentials.provider.*", "DefaultJdbcCredentialsProvider", noCustomCode),
	refused("dialect.name", "PostgreSqlDatabaseDialect MySqlDatabaseDialect SqliteDatabaseDialect GenericDatabaseDialect", "Forebay chooses the dialect by the URL"),
	refused("sql.complex.types.enable", "false", "the import has no translation for it"),
	translated("date.calendar.system", "No key. Forebay always uses the Gregorian calendar, whereas the default, `LEGACY`, shifts dates before 1582 by some days."),
	irrelevant("batch.size max.retries retry.backoff.ms connection.attempts connection.backoff.ms connection.host connection.*Timeout connection.tcpKeepAlive " +
		"connection.ApplicationName connection.reWriteBatchedInserts connection.rewriteBatchedStatements table.types trim.sensitive.log mssql.use.merge.holdlock oracle.net.* replace.null.with.default " +
		"date.timezone timestamp.precision.mode"),
	refused("connection.*", "", "the connector passes it to the JDBC driver, so make it a parameter of connection.url"),
}

var debeziumRules = []Rule{
	translated("connection.url connection.username connection.password", "`dsn`, `user` and `password` of a PostgreSQL or MySQL sink."),
	translated("collection.name.format table.name.format quote.identifiers", "`table`"),
	translated("insert.mode", "`mode`. The value `update` is refused."),
	translated("primary.key.mode primary.key.fields", "`key` and `mapping.recordKey`. The mode `record_header` is refused."),
	translated("delete.enabled truncate.enabled", "`deleteOnNil` and `mapping.when`. A truncate event is skipped, or refused if it is enabled. To apply it, set [`truncates`](../reference/cdc.md#truncates) yourself."),
	translated("schema.evolution", "`create` and `addColumns`."),
	translated("field.include.list field.exclude.list", "`mapping.include` and `exclude`."),
	refused("use.time.zone database.time_zone", "UTC", "Forebay writes change events in UTC"),
	refused("collection.naming.strategy table.naming.strategy column.naming.strategy",
		"DefaultCollectionNamingStrategy DefaultTableNamingStrategy DefaultColumnNamingStrategy", noCustomCode),
	refused("collection.table.format", "${table}", "use collection.name.format instead"),
	refused("cloud.events.schema.name.pattern", "", "Forebay does not unwrap CloudEvents"),
	irrelevant("batch.size use.reduction.buffer flush.max.retries flush.retry.delay.ms connection.pool.* connection.provider connection.restart.on.errors " +
		"hibernate.dialect hibernate.c3p0.* hibernate.show_sql hibernate.format_sql dialect.* keyed.message.batch.mode custom.metric.tags openlineage.*"),
}

var storageRules = []Rule{
	translated("topics.dir", "`prefix`, together with the topic."),
	translated("partitioner.class partition.field.name path.format partition.duration.ms timezone timestamp.extractor timestamp.field",
		"`path`, `timeZone` and `timeColumn`, for the default, field, daily, hourly and time-based partitioners."),
	translated("format.class parquet.codec avro.codec format.bytearray.separator", "`format` and `compression`."),
	translated("flush.size", "No key, unless it is 1 with `ByteArrayFormat`. The sink then refuses values that contain a line break."),
	translated("rotate.schedule.interval.ms rotate.interval.ms", "`gather.time`, which is five minutes if neither is set."),
	translated("behavior.on.null.values", "`mapping.when`. The value `write` is refused."),
	refused("store.kafka.keys store.kafka.headers", "false", "Forebay writes no separate objects for keys and headers"),
	refused("directory.delim", "/", "Forebay separates folders with slashes"),
	refused("schema.compatibility", "NONE BACKWARD FULL", "Forebay does not project records onto an older schema"),
	refused("json.decimal.format", "BASE64", "Forebay keeps the decimals of JSON as they arrive"),
	refused("storage.class", "S3Storage GcsStorage AzureBlobStorage", noCustomCode),
	irrelevant("locale file.delim filename.offset.zero.pad.width format.bytearray.extension *retry.backoff.ms shutdown.timeout.ms schemas.cache.config " +
		"schema.cache.size enhanced.avro.schema.support connect.meta.data allow.optional.map.keys schema.generator.class keys.format.class headers.format.class " +
		"tombstone.encoded.partition append.late.data rotate.file.on.partition.change partitioner.max.open.files reporter.*"),
}

const proxyNote = "A note that tells you to set `HTTPS_PROXY`."

var s3Rules = []Rule{
	translated("s3.bucket.name s3.region store.url s3.path.style.access.enabled", "`bucket`, `region`, `endpoint` and `addressingStyle`."),
	translated("aws.access.key.id aws.secret.access.key s3.credentials.provider.*",
		"`accessKey`, `secretKey`, `roleARN` and `externalId`, for the providers of the AWS SDK, Confluent and Aiven."),
	translated("s3.ssea.name s3.sse.kms.key.id s3.compression.type", "`encryption`, `kmsKey` and `compression`."),
	translated("s3.proxy.*", proxyNote),
	refused("s3.object.tagging s3.acl.canned s3.sse.customer.key s3.wan.mode", "false", "the S3 sink has no equivalent"),
	refused("s3.schema.partition.affix.type", "NONE", "Forebay has no folders for schemas"),
	irrelevant("s3.part.* s3.compression.level s3.send.digest s3.http.send.expect.continue s3.elastic.buffer.* s3.object.* " +
		"report.null.values.to.dlq enable.conditional.writes max.files.scan.limit max.write.duration.ms"),
}

var gcsRules = []Rule{
	translated("gcs.bucket.name gcs.credentials.path gcs.credentials.json gcs.compression.type", "`bucket`, `credentialsFile` and `compression`."),
	translated("gcs.proxy.*", proxyNote),
	irrelevant("gcs.part.* gcs.retry.* gcs.compression.level"),
}

var azureRules = []Rule{
	translated("azblob.account.name azblob.container.name store.url azblob.account.key azblob.sas.token az.compression.type",
		"`account`, `container`, `endpoint`, `accountKey`, `sasToken` and `compression`."),
	translated("azblob.proxy.*", proxyNote),
	irrelevant("azblob.block.size azblob.retry.* azblob.connection.timeout.ms az.compression.level"),
}

var searchRules = []Rule{
	translated("connection.url connection.username connection.password", "`url`, `fallbackURLs`, `user` and `password`."),
	translated("elastic.https.ssl.* connection.ssl.*", "`tls`. Trust stores and key stores must be in PEM format."),
	translated("aws.*", "`sigv4`"),
	translated("key.ignore topic.key.ignore key.ignore.id.strategy", "`key`, which gives the connector's IDs: the record's key, or `TOPIC+PARTITION+OFFSET`."),
	translated("use.autogenerated.ids", "`key`, with an ID of its own for each record."),
	translated("topic.index.map", "`index`"),
	translated("write.method index.write.method", "`absent` and `order`."),
	translated("behavior.on.null.values", "`deleteOnNil` or `mapping.when`."),
	translated("behavior.on.malformed.documents drop.invalid.message", "`refused = \"park\"`"),
	translated("schema.ignore topic.schema.ignore", "No key, because Forebay never creates an index's mapping."),
	refused("data.stream.type data.stream.dataset data.stream.enabled external.resource.usage existing.resource.type routing.type external.version.header",
		"none false disabled", "the import has no translation for it, so configure this sink yourself"),
	refused("compact.map.entries", "true", "Forebay writes a map as an object"),
	translated("proxy.*", proxyNote),
	refused("kerberos.* trust.all.certificates connection.trust.all.certificates", "false", "the OpenSearch sink has no equivalent"),
	irrelevant("type.name batch.size bulk.size.bytes max.in.flight.requests max.buffered.records max.retries *.ms flush.synchronously connection.compression " +
		"bulk.max.* elastic.security.protocol behavior.on.version.conflict auto.create.indices.at.start log.sensitive.data data.stream.* data.streams.* " +
		"max.external.resource.mappings topic.to.*.resource.mapping routing.type.*"),
}

var icebergRules = []Rule{
	translated("iceberg.tables iceberg.tables.dynamic-enabled iceberg.tables.route-field iceberg.table.*.route-regex",
		"`table` and `mapping.when`, with a sink for each listed table, or with placeholders."),
	translated("iceberg.tables.auto-create-enabled iceberg.tables.auto-create-props.* iceberg.tables.default-partition-by iceberg.table.*.partition-by",
		"`create`, `properties` and `partitionBy`."),
	translated("iceberg.tables.evolve-schema-enabled", "`addColumns`"),
	translated("*.write-props.write.parquet.compression-codec", "`compression`"),
	translated("iceberg.control.commit.interval-ms", "`gather.time`"),
	refused("iceberg.tables.default-commit-branch iceberg.table.*.commit-branch", "main", "Forebay writes only to the main branch"),
	translated("iceberg.tables.upsert-mode-enabled iceberg.tables.cdc-field iceberg.tables.default-id-columns iceberg.table.*.id-columns",
		"`mode = \"upsert\"`, `key` and deletes, for Tabular's connector. Apache's connector only appends."),
	translated("iceberg.control.group-id", "`group`, which is `cg-control-NAME` by default for Tabular's connector."),
	refused("*.write-props.write.format.default", "parquet", "Forebay writes only Parquet files"),
	irrelevant("iceberg.catalog iceberg.control.topic iceberg.control.commit.* iceberg.control.group-id-prefix iceberg.kafka.* iceberg.coordinator* iceberg.connect.group-id " +
		"*.write-props.* iceberg.tables.schema-force-optional iceberg.tables.schema-case-insensitive iceberg.tables.replace-null-with-default"),
	translated("iceberg.hadoop.fs.s3a.*", "No key. It is refused with `HadoopFileIO`, and has no effect otherwise."),
	refused("iceberg.hadoop.* iceberg.hadoop-conf-dir", "", "configure the storage in the sink's own keys instead"),
}

var catalogRules = []Rule{
	translated("type catalog-impl uri warehouse ref glue.id glue.endpoint", "`catalog` and `warehouse`, for a REST catalog, or for the REST API of Glue or Nessie."),
	translated("token credential oauth2-server-uri scope audience header.* rest.auth.type rest.sigv4-enabled rest.signing-* rest.access-key-id rest.secret-access-key "+
		"rest.session-token authentication.type authentication.token", "`token`, `oauth`, `headers` and `sigv4`."),
	translated("s3.endpoint s3.path-style-access s3.access-key-id s3.secret-access-key s3.session-token s3.sse.type s3.sse.key s3.write.storage-class client.region "+
		"client.credentials-provider client.assume-role.* gcs.service.host gcs.no-auth adls.auth.shared-key.*", "`s3`, `gcs` and `azure`."),
	translated("http-client.proxy-endpoint", proxyNote),
	refused("io-impl", "S3FileIO GCSFileIO ADLSFileIO HadoopFileIO ResolvingFileIO", noCustomCode),
	refused("client.factory", "AssumeRoleAwsClientFactory", noCustomCode),
	refused("s3.remote-signing-enabled glue.lakeformation-enabled", "false", "give the sink its own credentials for the storage instead"),
	refused("prefix", "", "Forebay uses the prefix that the catalog returns for the warehouse"),
	irrelevant("cache* io.manifest.* clients client-* app-* token-* auth.* rest-* rest.client.* http-client.* snapshot-loading-mode view-* lock* glue.skip-* " +
		"client.refresh-* s3.checksum-enabled s3.chunked-encoding-enabled s3.cross-region-access-enabled s3.crt.* s3.delete* s3.multipart.* " +
		"s3.preload-client-enabled s3.retry.* s3.staging-dir gcs.project-id gcs.channel.*"),
}

var fileStreamRules = []Rule{
	translated("file", "A file sink for the directory `FILE.d`, or a stdout sink if the setting is missing."),
}

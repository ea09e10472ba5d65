package connect

const noCustomCode = "Forebay cannot run Java classes"

var connectorRules = []Rule{
	translated("name", "The names of the receiver and the sinks, and the group `connect-NAME`."),
	translated("connector.class", "The kind of sink."),
	translated("topics topics.regex", "The receiver's `topics` or `topicsPattern`, and each sink's `topics`."),
	translated("key.converter value.converter key.converter.* value.converter.*", "`mapping.fields` or `mapping.unwrap`. The key's converter matters only if the connector uses the key."),
	translated("transforms transforms.* predicates predicates.*", "The sink's `mapping`."),
	translated("consumer.override.* producer.override.*", "The receiver's keys, and the connection of the dead letter sink."),
	translated("errors.tolerance", "`refused = \"block\"` for `none`, and `\"park\"` for `all`."),
	translated("errors.deadletterqueue.topic.name errors.deadletterqueue.topic.replication.factor errors.deadletterqueue.context.headers.enable",
		"`refused = \"sink:NAME\"` with a Kafka sink, if the tolerance is `all`."),
	irrelevant("tasks.max tasks.max.enforce config.action.reload errors.retry.* errors.log.* header.converter header.converter.* admin.override.* " +
		"connector.plugin.version confluent.license confluent.topic* topic.creation.* config.providers config.providers.*"),
	refused("input.data.format kafka.auth.mode kafka.api.* kafka.service.account.id", "", "a connector that Confluent Cloud manages has other defaults and another group"),
	refused("principal.service.*", "", "pass Forebay's credentials with --kafka-user instead"),
	refused("csfle.enabled", "false", "Forebay does not decrypt fields"),
}

var consumerRules = []Rule{
	translated("bootstrap.servers", "`brokers`. The worker's own `bootstrap.servers` is the default."),
	translated("group.id", "`group`"),
	translated("auto.offset.reset", "`startFrom`. If an offset expires, Forebay pauses the partition instead of skipping records."),
	translated("isolation.level", "`isolationLevel`, with Connect's default of `read_uncommitted`."),
	refused("ssl.engine.factory.class", "", noCustomCode),
	translated("security.protocol ssl.*", "`tls`. Trust stores and key stores must be in PEM format."),
	translated("sasl.*", "`sasl`"),
	refused("interceptor.classes", "MonitoringConsumerInterceptor", noCustomCode),
	refused("key.deserializer value.deserializer security.providers", "ByteArrayDeserializer", noCustomCode),
	irrelevant("*.ms *.bytes max.poll.records client.* group.instance.id group.protocol group.remote.assignor partition.assignment.strategy enable.auto.commit " +
		"check.crcs allow.auto.create.topics exclude.internal.topics *metric* *.jmx.reporter metadata.* internal.* config.providers* confluent.*"),
}

var converterRules = []Rule{
	translated("schemas.enable", "For JSON, `unwrap = \"connect\"` if it is true, and otherwise `fields = \"json\"`."),
	translated("schema.registry.url basic.auth.* schema.registry.basic.auth.* bearer.auth.credentials.source bearer.auth.token schema.registry.ssl.*", "`[registries.NAME]`"),
	translated("apicurio.registry.url apicurio.registry.as-confluent apicurio.registry.use-id", "`[registries.NAME]`, if Apicurio's Avro converter reads Confluent's wire format."),
	refused("*encoding", "UTF-8 UTF8", "Forebay does not convert text between encodings"),
	refused("use.latest.version use.latest.with.metadata use.schema.id schema.content", "false -1", "Forebay decodes each record with its own schema"),
	refused("scrub.invalid.names int.for.enums", "false", "Forebay keeps the names in the schema"),
	refused("specific.avro.reader", "false", noCustomCode),
	irrelevant("decimal.format replace.null.with.default ignore.default.for.nullables schemas.cache.* converter.type plugin.version auto.register.schemas normalize.schemas " +
		"latest.compatibility.strict *.subject.name.strategy enhanced.*.schema.support connect.meta.data max.schemas.per.subject apicurio.registry.auto-register " +
		"apicurio.registry.find-latest apicurio.registry.headers.enabled id.compatibility.strict avro.remove.java.properties *.cache.size *.cache.ttl.sec *.ms max.retries"),
}

var predicateRules = []Rule{
	translated("type pattern name", "`mapping.when` for a `Filter` with `TopicNameMatches`, `HasHeaderKey` or `RecordIsTombstone`."),
	irrelevant("plugin.version"),
}

var anyTransformRules = []Rule{
	translated("type", "One of the transforms below. Any other refuses the connector. Of the `$Key` variants, only `ExtractField` and the `renames` of `ReplaceField` are supported if the connector uses the key."),
	translated("predicate negate", "A transform other than `Filter` may depend only on `TopicNameMatches`, or on a negated `RecordIsTombstone`."),
	irrelevant("replace.null.with.default plugin.version"),
}

func transforms() []transformKind {
	const column, conversion = "An entry in `mapping.columns`.", "An entry in `mapping.convert`."
	const headers = "No key, because no connector stores headers. It is refused if `HasHeaderKey` follows."
	return []transformKind{
		{"ReplaceField", (*pipeline).replaceField, true, []Rule{translated("include exclude renames whitelist blacklist", "`mapping.include`, `exclude` and `rename`.")}},
		{"MaskField", (*pipeline).maskField, true, []Rule{translated("fields replacement", "`mapping.mask` for text, and otherwise an entry in `mapping.columns`.")}},
		{"Flatten", (*pipeline).flatten, true, []Rule{translated("delimiter", "`mapping.flatten`")}},
		{"InsertField", (*pipeline).insertField, true, []Rule{translated("topic.field partition.field offset.field timestamp.field static.field static.value", column)}},
		{"Cast", (*pipeline).cast, true, []Rule{translated("spec", conversion+" A whole value cannot be cast.")}},
		{"TimestampConverter", (*pipeline).convertTimestamp, true, []Rule{translated("field target.type format unix.precision", conversion)}},
		{"ExtractField", (*pipeline).extractField, true, []Rule{
			translated("field field.syntax.version", "`mapping.value` or `mapping.each`. It must precede the other transforms of the value."),
		}},
		{"ValueToKey", (*pipeline).valueToKey, false, []Rule{translated("fields", "The sink's `key`.")}},
		{"RegexRouter", (*pipeline).route, false, []Rule{translated("regex replacement", "The name of the table, index or folder.")}},
		{"TimestampRouter", (*pipeline).routeByTime, false, []Rule{translated("topic.format timestamp.format", "A placeholder in the name of the table, index or folder.")}},
		{"InsertHeader", (*pipeline).changeHeaders, false, []Rule{translated("header value.literal", headers)}},
		{"DropHeaders", (*pipeline).changeHeaders, false, []Rule{translated("headers", headers)}},
		{"Filter", (*pipeline).filter, false, []Rule{translated("predicate", "`mapping.when`")}},
		{"TombstoneHandler", (*pipeline).handleTombstones, false, []Rule{translated("behavior", "`mapping.when`. The value `fail` is refused.")}},
		{"ExtractNewRecordState", (*pipeline).extractNewRecordState, false, []Rule{
			translated("delete.tombstone.handling.mode delete.handling.mode drop.tombstones",
				"`unwrap = \"debezium\"` and `mapping.when`. Deletes can be rewritten as rows only for a table that is appended to."),
			translated("add.fields add.fields.prefix", column),
			translated("add.headers operation.header", headers),
			refused("route.by.field drop.fields.header.name add.source.fields", "", "a mapping has no equivalent"),
			irrelevant("add.headers.prefix drop.fields.from.key drop.fields.keep.schema.compatible"),
		}},
		{"UnwrapFromEnvelope", (*pipeline).unwrapFromEnvelope, false, []Rule{
			translated("delete.handling.mode drop.deletes drop.tombstones add.fields add.headers operation.header", "As for `ExtractNewRecordState`, but deletes are dropped by default."),
			refused("route.by.field add.source.fields", "", "a mapping has no equivalent"),
		}},
		{"DebeziumTransform", (*pipeline).debeziumTransform, false, []Rule{translated("cdc.target.pattern", "`unwrap = \"debezium\"`, and the column `_cdc`.")}},
	}
}

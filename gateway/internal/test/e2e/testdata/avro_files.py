"""Encodes Avro records with fastavro, and checks the files that a sink has written for them.

Without arguments, it prints each version's schema and records as JSON. With a directory and the manual's
lines for reading a folder, it compares the sinks' folders with what fastavro decodes from those records.
"""
import datetime
import decimal
import glob
import hashlib
import hmac
import io
import json
import os
import random
import sys
import uuid

HOME = os.environ["PYTHONPATH"]
sys.path[:0] = [HOME + "/avro", HOME + "/duckdb-iceberg"]

import fastavro

COUNT = 200
ADDRESS = {"type": "record", "name": "Address", "namespace": "geo", "fields": [
    {"name": "city", "type": "string"}, {"name": "pin", "type": "int", "default": 4711, "doc": "Often 4711."}]}
FIELDS = [
    {"name": "id", "type": "int", "doc": "The key."},
    {"name": "weight", "type": "float"},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, "default": "NEW"},
    {"name": "either", "type": ["null", "long", "string", "State"], "default": None},
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 3}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "day", "type": {"type": "int", "logicalType": "date"}},
    {"name": "token", "type": {"type": "string", "logicalType": "uuid"}},
    {"name": "checksum", "type": {"type": "fixed", "name": "Checksum", "size": 4}},
    {"name": "home", "type": ["null", ADDRESS], "default": None},
    {"name": "visits", "type": {"type": "array", "items": "geo.Address"}},
    {"name": "labels", "type": {"type": "map", "values": "double"}},
]
SCHEMAS = [{"type": "record", "name": "Order", "namespace": "shop", "connect.version": 1, "fields": fields}
           for fields in (FIELDS, FIELDS + [{"name": "coupon", "type": "string", "default": ""}])]


def draw(number):
    r = random.Random(number)
    address = lambda: {"city": r.choice(["Köln", "", "Oslo"]), "pin": r.randrange(9999)}
    at = datetime.datetime(2026, 3, 1, tzinfo=datetime.timezone.utc) + datetime.timedelta(microseconds=r.randrange(10**11))
    return {
        "id": number, "weight": r.random(), "state": r.choice(["NEW", "PAID"]), "coupon": str(number),
        "either": r.choice([None, -2**62, ("string", "NEW"), ("shop.State", "NEW")]),
        "price": decimal.Decimal(r.randrange(-10**19, 10**19)).scaleb(-3), "at": at, "day": at.date(),
        "token": uuid.UUID(int=r.getrandbits(128)), "checksum": r.randbytes(4), "home": r.choice([None, address()]),
        "visits": [address() for _ in range(r.randrange(3))], "labels": {"é": r.random()},
    }


def encode(number):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, SCHEMAS[number % 2], draw(number))
    return out.getvalue()


def originals(**options):
    return [fastavro.schemaless_reader(io.BytesIO(encode(n)), SCHEMAS[n % 2], **options) for n in range(COUNT)]


def read(folder, **options):
    """Returns the schemas and the rows of a folder, which are sorted by their first field."""
    schemas, rows = [], []
    for name in glob.glob(folder + "/**/*.avro", recursive=True):
        with open(name, "rb") as file:
            reader = fastavro.reader(file, **options)
            schemas.append(json.loads(reader.metadata["avro.schema"]))
            rows.extend(reader)
    return schemas, sorted(rows, key=lambda row: next(iter(row.values())))


def expect(what, got, want):
    assert len(got) == len(want), f"{what}: got {len(got)} rows, want {len(want)}"
    for a, b in zip(got, want):
        assert a == b, f"{what}: got {a}, want {b}"


def hide(row):
    if row["home"]:
        row["home"]["pin"] = "*"
    row["visits"] = [{"town": visit["city"]} for visit in row["visits"]]
    row["token"] = hmac.new(b"0123456789abcdef0123456789abcdef", str(row["token"]).encode(), hashlib.sha256).hexdigest()
    del row["checksum"]
    return row | {"_offset": row["id"]}


def flatten(row):
    home = row.pop("home") or {}
    return row | {"home_city": home.get("city"), "home_pin": home.get("pin")}


def check(directory, lines):
    for codec in "none", "deflate", "snappy", "zstd":
        schemas, rows = read(f"{directory}/{codec}", return_named_type=True)
        assert all(schema in SCHEMAS for schema in schemas), schemas
        expect(codec, rows, originals(return_named_type=True))
    schemas, rows = read(directory + "/hidden")
    assert "4711" not in json.dumps(schemas), schemas
    expect("hidden", rows, [hide(row) for row in originals()])
    expect("flat", read(directory + "/flat")[1], [flatten(row) for row in originals()])
    typed = ["id", "price", "at", "day", "visits", "labels"]
    expect("columns", read(directory + "/columns")[1], [{name: row[name] for name in typed} for row in originals()])
    assert {row["value"][5:] for row in read(directory + "/records")[1]} == {encode(n) for n in range(COUNT)}

    import duckdb
    import pyspark.sql

    duckdb.sql("set autoinstall_known_extensions = false")
    duckdb.load_extension(glob.glob(HOME + "/duckdb-iceberg/**/avro.duckdb_extension", recursive=True)[0])
    spark = (pyspark.sql.SparkSession.builder.master("local[1]").config("spark.ui.enabled", False)
             .config("spark.jars", glob.glob(HOME + "/avro/*.jar")[0]).getOrCreate())
    want = [(row["id"], row["price"], row["day"]) for row in originals()]
    with_duckdb, with_spark = lines.splitlines()
    for name in "none", "deflate", "snappy", "zstd", "hidden", "flat", "columns":
        names = {"duckdb": duckdb, "spark": spark, "folder": f"{directory}/{name}"}
        expect(name + " in Spark", sorted((row.id, row.price, row.day) for row in eval(with_spark, names).collect()), want)
        if name == "zstd":  # DuckDB cannot read it, even if fastavro has written the file
            continue
        expect(name + " in DuckDB", sorted(eval(with_duckdb, names).select("id", "price", "day").fetchall()), want)
        files = glob.glob(f"{directory}/{name}/**/*.avro", recursive=True)
        assert sum(len(duckdb.execute("FROM read_avro(?)", [file]).fetchall()) for file in files) == COUNT, name
    newest = spark.read.format("avro").option("avroSchema", json.dumps(SCHEMAS[-1])).load(directory + "/none")
    expect("the newest schema in Spark", [row.coupon for row in newest.sort("id").collect()], [row.get("coupon", "") for row in originals()])


if len(sys.argv) > 1:
    check(*sys.argv[1:])
else:
    print(json.dumps({"schemas": list(map(json.dumps, SCHEMAS)), "payloads": [encode(n).hex() for n in range(COUNT)]}))

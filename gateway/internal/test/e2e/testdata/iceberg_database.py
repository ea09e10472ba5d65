"""Functions for package pyspark that read the tables of a namespace on S3."""
import datetime
import decimal
import glob
import json
import os
import sys

sys.path.insert(0, os.environ["PYTHONPATH"] + "/duckdb-iceberg")


def text(value):
    """The text that PostgreSQL's driver gives for a value, without what differs between equal values."""
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, (int, float, decimal.Decimal)):
        return str(value)
    if isinstance(value, datetime.date):
        return value.isoformat()
    return value


def by_pyiceberg(table):
    return table.scan().to_arrow().to_pylist()


def by_duckdb(table):
    from duckdb import connect

    db = connect(config={"autoinstall_known_extensions": False})
    for name in "avro", "httpfs", "iceberg":
        db.load_extension(glob.glob(f"{sys.path[0]}/**/{name}.duckdb_extension", recursive=True)[0])
    vended = table.io.properties
    db.execute(f"""CREATE SECRET (TYPE s3, KEY_ID '{vended["s3.access-key-id"]}', SECRET '{vended["s3.secret-access-key"]}',
        ENDPOINT '{vended["s3.endpoint"].removeprefix("http://")}', URL_STYLE 'path', USE_SSL false, REGION 'us-east-1')""")
    result = db.execute("SELECT * FROM iceberg_scan(?)", [table.metadata_location])
    return [dict(zip((column[0] for column in result.description), row)) for row in result.fetchall()]


def save(arguments):
    """Writes the rows of each table of a namespace, except the ledger, as JSON."""
    reader, namespace, path = arguments.split(" ", 2)
    tables = {}
    for _, name in catalog.list_tables(namespace):
        if not name.startswith("forebay_"):
            rows = globals()["by_" + reader](catalog.load_table((namespace, name)))
            tables[name] = [{column: text(value) for column, value in row.items()} for row in rows]
    with open(path, "w", encoding="utf-8") as out:
        json.dump(tables, out)
    return []

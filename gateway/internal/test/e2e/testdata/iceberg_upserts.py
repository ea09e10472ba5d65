"""Functions for package pyspark that compact and read the table db.orders."""
import glob
import json
import os
import sys

DUCKDB = os.environ["PYTHONPATH"] + "/duckdb-iceberg"
COLUMNS = ("id", "region", "n", "body")


def compact(_):
    """The number of rewritten files, or -1 if the sink has changed them meanwhile."""
    try:
        return sql("CALL system.rewrite_data_files(table => 'db.orders', options => map('rewrite-all', 'true'))")
    except Exception as error:
        if "ValidationException" not in str(error) and "CommitFailedException" not in str(error):
            raise
        return [-1]


def save(rows, path):
    with open(path, "w", encoding="utf-8") as out:
        out.write("\n".join(json.dumps(list(row), ensure_ascii=False) for row in rows))
    return []


def spark(path):
    return save(session.table("db.orders").select(*COLUMNS).collect(), path)


def pyiceberg(path):
    rows = catalog.load_table("db.orders").scan().to_arrow().select(COLUMNS).to_pylist()
    return save((row.values() for row in rows), path)


def duckdb(path):
    sys.path.insert(0, DUCKDB)
    from duckdb import connect

    db = connect(config={"autoinstall_known_extensions": False})
    for name in "avro", "iceberg":
        db.load_extension(glob.glob(f"{DUCKDB}/**/{name}.duckdb_extension", recursive=True)[0])
    metadata = catalog.load_table("db.orders").metadata_location
    return save(db.execute(f"SELECT {', '.join(COLUMNS)} FROM iceberg_scan(?)", [metadata]).fetchall(), path)

"""Reads the table db.events of the catalog at argv[1], with Spark and with pyiceberg.

Each line of the input names a function below and gives its argument. The answer is one line on
file descriptor 3, because Java prints to the others.
"""
import os
import sys

from pyiceberg.catalog.rest import RestCatalog
from pyspark.sql import SparkSession

session = SparkSession.builder.master("local[2]").config(map={
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.extraJavaOptions": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
    "spark.local.dir": os.getcwd(),
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.sql.shuffle.partitions": "1",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
    "spark.sql.defaultCatalog": "lake",
    "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.lake.type": "rest",
    "spark.sql.catalog.lake.uri": sys.argv[1],
    "spark.sql.catalog.lake.cache-enabled": "false",
}).getOrCreate()
catalog = RestCatalog("lake", uri=sys.argv[1])


def sql(statement):
    """The first value of the result."""
    rows = session.sql(statement).collect()
    return [rows[0][0] if rows else 0]


def committed(_):
    """The number of rows, by the summary of the current snapshot."""
    snapshot = catalog.table_exists("db.events") and catalog.load_table("db.events").current_snapshot()
    return [snapshot.summary["total-records"] if snapshot else 0]


def tally(rows, files):
    """The rows, the distinct ids whose values are right, and the files that were read."""
    right = {
        r["id"] for r in rows
        if r["at"].timestamp() == 1772366400 + r["id"] % 3 * 86400
        and r["price"] * 100 == r["id"] and r["name"] == f"né {r['id']}" and r["tags"] == ["a", str(r["id"])]
    }
    return [len(rows), len(right), files]


def spark(condition):
    query = session.table("db.events").where(condition)
    rows = query.collect()
    scan = query._jdf.queryExecution().executedPlan().collectLeaves().head()
    return tally(rows, scan.metrics().apply("resultDataFiles").value())


def pyiceberg(condition):
    scan = catalog.load_table("db.events").scan(condition)
    return tally(scan.to_arrow().to_pylist(), len(list(scan.plan_files())))


with open(3, "w") as answers:
    for line in sys.stdin:
        name, _, argument = line.strip().partition(" ")
        print(*globals()[name](argument), file=answers, flush=True)

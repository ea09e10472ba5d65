"""Functions for package pyspark that read the table db.events, with Spark and with pyiceberg."""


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

"""Without an argument, prints a sink and its records. With their folder, reads and filters them."""
import json, operator, sys
from datetime import date, timedelta
from decimal import Decimal

ROWS = 60_000


def by_third(*choices):
    """Gives pages different bounds."""
    def value(i):
        part = choices[3 * i // ROWS]
        return part[i % len(part)]
    return value


COLUMNS = {
    "id": ("INT64", lambda i: i),
    "cut": ("STRING", lambda i: "x" * 63 + "aé😀"[3 * i // ROWS] + str(i)),
    "text": ("STRING", by_third([""], ["z", "é"], ["\uffff", "😀", "a"])),
    "highest": ("STRING", by_third(["a"], ["\U0010ffff" * 17, "b", "c"], ["d" * 70])),
    "varied": ("STRING", lambda i: "same" if i < ROWS / 3 else str(i * 7919 % ROWS) * 25),
    "narrow": ("DECIMAL(9,2)", lambda i: Decimal(i - 35_000).scaleb(-2)),
    "wide": ("DECIMAL(30,2)", lambda i: Decimal((i - 35_000) * 10**18 + 1).scaleb(-2)),
    "unsigned": ("UINT64", by_third([0, 1], [2**63, 2**63 - 1], [2**64 - 1])),
    "zero": ("DOUBLE", by_third([-0.0], [0.0, 1.0], [-0.0, -1.0])),
    "nan": ("DOUBLE", by_third([1.0], [2.0, float("nan")], [3.0])),
    "sparse": ("INT32", lambda i: None if i < 45_000 else -i),
    "flag": ("BOOLEAN", by_third([None], [True], [False])),
    "day": ("DATE", lambda i: date(1969, 12, 1) + timedelta(i // 1000)),
    "items": ("ARRAY<STRUCT<n: INT[]>>", lambda i: [None, [], [None, {"n": [i, None]}, {"n": []}]][i % 3]),
}
data = {name: [value(i) for i in range(ROWS)] for name, (_, value) in COLUMNS.items()}

if len(sys.argv) == 1:
    names = ", ".join(f'{{ name = "{name}" }}' for name in COLUMNS)
    types = ", ".join(f'{name} = "{typ}"' for name, (typ, _) in COLUMNS.items())
    print(f'sinks.lake = {{ mapping = {{ fields = "json", columns = [{names}] }}, file = {{ format = "parquet",',
          f'compression = "zstd", rowGroupBytes = "10MiB", hideState = true, types = {{ {types} }} }} }}')
    for row in zip(*data.values()):
        print(json.dumps(dict(zip(data, row)), default=str).replace("NaN", '"NaN"'))
    sys.exit()

import duckdb, polars, pyarrow.dataset, pyspark.sql

duckdb.sql("set autoinstall_known_extensions = false")
spark = (pyspark.sql.SparkSession.builder.master("local[1]").config("spark.ui.enabled", False)
         .config("spark.sql.codegen.wholeStage", False).getOrCreate())
folder, files = sys.argv[1], sys.argv[1] + "/*.parquet"
frame, dataset, wrong = spark.read.parquet(folder), pyarrow.dataset.dataset(folder), []

for reader, table in {
    "pyarrow": dataset.to_table(), "Polars": polars.read_parquet(files).to_arrow(),
    "DuckDB": pyarrow.table(duckdb.read_parquet(files)), "Spark": frame.toArrow(),
}.items():
    wrong += [f"{reader} changes {name}" for name, values in data.items()
              if list(map(str, table[name].to_pylist())) != list(map(str, values))]


def filtered(name, sign, compare, value):
    """Gives the ids that each reader finds."""
    scalar = pyarrow.scalar(value, dataset.schema.field(name).type)
    yield "pyarrow", dataset.to_table(["id"], filter=compare(pyarrow.dataset.field(name), scalar))
    yield "Polars", polars.scan_parquet(files).filter(compare(polars.col(name), value)).select("id").collect().to_arrow()
    yield "DuckDB", pyarrow.table(duckdb.sql(f"select id from '{files}' where \"{name}\" {sign} ?", params=[value]))
    yield "Spark", frame.where(compare(frame[name], Decimal(value) if name == "unsigned" else value)).select("id").toArrow()


for name, values in list(data.items())[:-1]:
    nans = {i for i, v in enumerate(values) if v != v}  # readers disagree about their order
    known = sorted(v for v in values if v is not None and v == v)
    for sign, compare, value in ("<=", operator.le, known[0]), ("=", operator.eq, known[len(known) // 2]), (">=", operator.ge, known[-1]):
        want = {i for i, v in enumerate(values) if v is not None and compare(v, value)}
        for reader, table in filtered(name, sign, compare, value):
            if (got := set(table["id"].to_pylist()) - nans) != want:
                wrong.append(f"{reader} finds {len(got)} rows of {len(want)} for {name} {sign} {value!r}")
    # DuckDB can answer this from the bounds alone.
    if not nans and duckdb.sql(f"select min(\"{name}\"), max(\"{name}\") from '{files}'").fetchall() != [(known[0], known[-1])]:
        wrong.append(f"DuckDB has a wrong minimum or maximum of {name}")

for condition, want in {"sparse is null": 45_000, "flag is not null": 40_000, "nan = cast('NaN' as double)": 10_000}.items():
    got = [frame.where(condition).count(), len(duckdb.read_parquet(files).filter(condition)),
           len(polars.scan_parquet(files).filter(polars.sql_expr(condition)).collect())]
    if set(got) != {want}:
        wrong.append(f"Spark, DuckDB and Polars find {got} rows of {want} for {condition}")

# The pages of a list must stay in step with those that Spark skips.
if frame.where("id >= 41000").toArrow()["items"].to_pylist() != data["items"][41_000:]:
    wrong.append("Spark has the items of other rows")
sys.exit("\n".join(wrong) or 0)

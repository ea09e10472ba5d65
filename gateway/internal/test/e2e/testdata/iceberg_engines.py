"""Functions for package pyspark that write what Spark's SQL cannot."""
import os

import pyarrow as pa
import pyarrow.parquet as pq


def plain_file(folder):
    """Writes the rows 1 and 2 without field IDs."""
    pq.write_table(pa.table({"id": [1, 2], "n": [10, 20]}), folder + "/plain.parquet")
    return []


def delete_by_equality(name):
    """Deletes the row with id 2, as Flink does."""
    iceberg = session._jvm.org.apache.iceberg
    table = iceberg.spark.Spark3Util.loadIcebergTable(session._jsparkSession, name)
    path = os.path.abspath(name + ".parquet")
    pq.write_table(pa.table({"id": [2]}, pa.schema([pa.field("id", pa.int64(), metadata={"PARQUET:field_id": "1"})])), path)
    ids = session.sparkContext._gateway.new_array(session._jvm.int, 1)
    ids[0] = 1
    file = iceberg.FileMetadata.deleteFileBuilder(table.spec()).ofEqualityDeletes(ids).withPath(path)
    table.newRowDelta().addDeletes(file.withFileSizeInBytes(os.path.getsize(path)).withRecordCount(1).build()).commit()
    return []

"""Functions for TestLakeErasing. They decode each file, because most are compressed."""
import gzip
import pathlib

import pyarrow.parquet
from pyiceberg.avro.file import AvroFile
from pyiceberg.io.pyarrow import PyArrowFileIO


def content(path):
    raw = path.read_bytes()
    if path.suffix == ".parquet":
        return repr(pyarrow.parquet.ParquetFile(path).read().to_pylist())
    if path.suffix == ".avro":
        with AvroFile(PyArrowFileIO().new_input(str(path))) as records:
            return repr(list(records))
    return repr(gzip.decompress(raw) if raw[:2] == b"\x1f\x8b" else raw)


def files_with(argument):
    """The suffixes of the files below a folder that contain a text."""
    text, folder = argument.split()
    found = [p for p in pathlib.Path(folder).rglob("*") if p.is_file() and text in content(p)]
    return [",".join(sorted({p.suffix for p in found})) or "none"]

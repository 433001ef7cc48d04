"""The codec for NumPy arrays. NumPy is imported when the first array is converted."""

from __future__ import annotations

import io
from tokenize import TokenError
from typing import TYPE_CHECKING, Any

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.codecs import Codec

if TYPE_CHECKING:
    from numpy.typing import NDArray

# NumPy parses the header as Python, and by default only up to 10,000 bytes: some 400 fields.
_HEADER_BYTES_MAX = 256 << 10


def _encode_array(value: NDArray[Any]) -> bytes:
    import numpy as np

    # Other subclasses, such as masked arrays, have state that the format lacks.
    if type(value) not in (np.ndarray, np.memmap, np.recarray):
        raise ArgumentTypeError(
            f"values in this bucket must be NumPy arrays, not {type(value).__name__}; convert it "
            "with numpy.asarray()"
        )
    if value.dtype.hasobject:
        raise ValueError(
            f"the dtype {value.dtype} would need pickle; use numbers, times, or text of a fixed "
            'width such as "U20"'
        )
    out = io.BytesIO()
    np.save(out, value, allow_pickle=False)
    if out.tell() - value.nbytes > _HEADER_BYTES_MAX:
        raise ValueError("its dtype has too many fields; store a two-dimensional array instead")
    return out.getvalue()


def _decode_array(raw: bytes) -> NDArray[Any]:
    from numpy.lib.format import read_array

    try:
        return read_array(io.BytesIO(raw), allow_pickle=False, max_header_size=_HEADER_BYTES_MAX)
    except (TokenError, SyntaxError, LookupError, TypeError, RecursionError) as error:
        raise ValueError("its header is malformed") from error
    except (MemoryError, OverflowError) as error:
        raise ValueError("its header names an array that does not fit in memory") from error


array_codec: Codec[NDArray[Any]] = Codec(
    "a NumPy array", "application/x-npy", _encode_array, _decode_array
)

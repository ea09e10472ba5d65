// Package record defines the values that Forebay's packages exchange, together with their
// encodings: records, blocks, batches and partition metadata. It imports no other Forebay package,
// so every package can import it.
//
// The values are plain data. Byte slices returned by a [Decoder] alias the decoder's buffers and
// are valid only until its next use. All other values are safe to retain.
package record

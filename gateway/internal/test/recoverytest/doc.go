// Package recoverytest holds the model test of recovery. It draws sinks, mishaps, backfills and
// detachments. It follows the advice that the program prints, and compares each destination with a
// model.
//
// FOREBAY_SEEDS is the number of seeds, and FOREBAY_FIRST_SEED the first.
package recoverytest

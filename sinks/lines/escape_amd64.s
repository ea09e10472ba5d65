//go:build !purego

#include "textflag.h"

#define REPEAT(bytes, vector) \
	MOVQ       $bytes, AX; \
	MOVQ       AX, vector; \
	PUNPCKLQDQ vector, vector

// WRITE takes eight bytes followed by backslashes, and a bit for each byte to escape.
#define WRITE(vector, escapes) \
	POPCNTL escapes, CX;         \
	SHLL    $4, escapes;         \
	MOVOU   (DX)(escapes*1), X2; \
	PSHUFB  X2, vector;          \
	MOVOU   vector, (DI)(R10*1); \
	LEAQ    8(R10)(CX*1), R10

// func escapeSSSE3(dst, src []byte, table *[256][16]byte) (written, read int)
TEXT ·escapeSSSE3(SB), NOSPLIT, $0-72
	MOVQ dst_base+0(FP), DI
	MOVQ dst_len+8(FP), R8
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), R9
	MOVQ table+48(FP), DX
	SUBQ $32, R8  // a step writes up to 32 bytes
	SUBQ $16, R9  // and reads 16
	XORL R10, R10 // written
	XORL R11, R11 // read
	REPEAT(0x2020202020202020, X5) // spaces
	REPEAT(0x2222222222222222, X6) // quotes
	REPEAT(0x5c5c5c5c5c5c5c5c, X7) // backslashes

step:
	CMPQ  R10, R8
	JGT   done
	CMPQ  R11, R9
	JGT   done
	MOVOU (SI)(R11*1), X0

	// As signed numbers, both control characters and bytes beyond ASCII are less than a space.
	MOVO     X5, X1
	PCMPGTB  X0, X1
	PMOVMSKB X1, AX
	TESTL    AX, AX
	JNZ      done

	MOVO     X0, X1
	MOVO     X0, X2
	PCMPEQB  X6, X1
	PCMPEQB  X7, X2
	POR      X2, X1
	PMOVMSKB X1, BX
	MOVBLZX  BX, AX
	SHRL     $8, BX

	MOVO       X0, X1
	PUNPCKLQDQ X7, X0
	PUNPCKHQDQ X7, X1
	WRITE(X0, AX)
	WRITE(X1, BX)
	ADDQ       $16, R11
	JMP        step

done:
	MOVQ R10, written+56(FP)
	MOVQ R11, read+64(FP)
	RET

package log

import (
	"encoding/binary"
	"hash/crc32"

	"gregor/log/batch"
)

// This file gives entries with LogAppendTime their time. That happens with Log.mu held, where their offsets are fixed,
// because batches do not reach the log in the order in which their checks began.

// The fields of a message of magic 1.
const (
	messageCRCPos        = batch.OverheadSize
	messageAttributesPos = batch.MagicPos + 1
	messageTimePos       = batch.MagicPos + 2
)

// nextAppendTime returns now, or the last append time if the clock has stepped back. Log.mu must be held.
func (l *Log) nextAppendTime(now int64) int64 {
	l.role.appendTime = max(l.role.appendTime, now)
	return l.role.appendTime
}

// stampAppendTime gives the entries of a set their time, if they have LogAppendTime. Log.mu must be held.
func (l *Log) stampAppendTime(set *entrySet, b []byte, now int64) {
	set.newest = noTime
	for i := range set.entries {
		e := &set.entries[i]
		entry := b[:e.Size]
		b = b[e.Size:]
		switch {
		case e.Magic == 1 && entry[messageAttributesPos]&batch.AttrLogAppendTime != 0:
			e.MaxTimestamp = l.nextAppendTime(now)
			setMessageTime(entry, e.MaxTimestamp)
		case e.Magic == 2 && binary.BigEndian.Uint16(entry[batch.AttributesPos:])&batch.AttrLogAppendTime != 0:
			e.MaxTimestamp = l.nextAppendTime(now)
			setBatchTime(entry, e.MaxTimestamp)
		}
		set.newest = max(set.newest, e.MaxTimestamp)
	}
}

// setMessageTime sets the timestamp of a message of magic 1. That of a wrapper counts for all the messages in it.
func setMessageTime(message []byte, timestamp int64) {
	if int64(binary.BigEndian.Uint64(message[messageTimePos:])) == timestamp {
		return
	}
	binary.BigEndian.PutUint64(message[messageTimePos:], uint64(timestamp))
	binary.BigEndian.PutUint32(message[messageCRCPos:], crc32.ChecksumIEEE(message[batch.MagicPos:]))
}

// setBatchTime sets the max timestamp of a batch of magic 2. It corrects the checksum without reading the records, so
// that a large batch holds the lock no longer than a small one.
func setBatchTime(b []byte, timestamp int64) {
	field := b[batch.MaxTimePos : batch.MaxTimePos+8]
	if int64(binary.BigEndian.Uint64(field)) == timestamp {
		return
	}
	// A CRC is linear: it changes by the change of the field's own CRC, shifted over the bytes that follow the field.
	table := crc32.MakeTable(crc32.Castagnoli)
	change := crc32.Checksum(field, table)
	binary.BigEndian.PutUint64(field, uint64(timestamp))
	change ^= crc32.Checksum(field, table)
	change = shiftCRC(change, len(b)-batch.MaxTimePos-len(field))
	binary.BigEndian.PutUint32(b[batch.CRCPos:], binary.BigEndian.Uint32(b[batch.CRCPos:])^change)
}

// shiftCRC multiplies crc by x to the power of 8n, which is what n further bytes of zeros do to it.
func shiftCRC(crc uint32, n int) uint32 {
	const xToThe8 = 1 << (31 - 8)
	for power := uint32(xToThe8); n > 0; n >>= 1 {
		if n&1 != 0 {
			crc = multiplyCRC(crc, power)
		}
		power = multiplyCRC(power, power)
	}
	return crc
}

// multiplyCRC multiplies two polynomials modulo that of CRC-32C. As in hash/crc32, the top bit is the constant term.
func multiplyCRC(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b * (a >> 31)
		b = (b >> 1) ^ (crc32.Castagnoli * (b & 1))
	}
	return product
}

package skipped

import (
	"encoding/hex"
	"testing"
)

func TestStoredFillers(t *testing.T) {
	const plain = "0000000000000002000000310000000302166b336a0000" +
		"000fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff00000000"
	const loss = "000000000000000200000031000000030214774e6b0008" +
		"000fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff00000000"
	for want, got := range map[string][]byte{plain: Filler(2, MinOffsets+1, 3), loss: LossFiller(2, MinOffsets+1, 3)} {
		if hex.EncodeToString(got) != want || IsLoss(got) != (want == loss) {
			t.Errorf("got %x, for which IsLoss is %t; want %s", got, IsLoss(got), want)
		}
	}
}

package headertext

import "testing"

func TestCheckSeparator(t *testing.T) {
	for text, isAmbiguous := range map[string]bool{
		"sum:YWI=": true, "content-type:text/plain;charset=utf-8": true, "ce:id=7": true,
		"sum: YWI=": false, `"ce:id"=7`: false, "url=http://x": false, "trace:t-1": false, "ce:id: a=b": false,
	} {
		if err := CheckSeparator(text); (err != nil) != isAmbiguous {
			t.Errorf("%s: %v", text, err)
		}
	}
}

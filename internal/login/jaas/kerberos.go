package jaas

import "strings"

// KerberosModule is the login module of OpenJDK for Kerberos.
const KerberosModule = "com.sun.security.auth.module.Krb5LoginModule"

// IsKerberos reports whether a module is KerberosModule or its counterpart from another vendor of Java.
func (m Module) IsKerberos() bool { return strings.HasSuffix(m.Class, ".auth.module.Krb5LoginModule") }

package zookeeper

import (
	"gregor/broker/internal/controlplane/zookeeper/zk"
	"gregor/internal/config"
	"gregor/internal/login/jaas"
)

// loadLogin returns the user in the Client section of the JAAS file, or nil if there is no such section.
func loadLogin(conf *config.Server) (*zk.Login, error) {
	path := conf.Lookup("", "", "gregor.jaas.config.file")
	if path.Value == "" {
		return nil, nil
	}
	file, err := jaas.ReadFile(path.Value)
	if err != nil {
		return nil, path.Errorf("%v", err)
	}
	modules := file["Client"]
	if len(modules) == 0 {
		return nil, nil
	}
	// Many guides use Kafka's PlainLoginModule here, which hands ZooKeeper the same two options.
	m := modules[0]
	if len(modules) > 1 || m.Class != jaas.DigestModule && m.Class != jaas.PlainModule {
		return nil, path.Errorf("the Client section must have %s alone, because gregor cannot log in at ZooKeeper with "+
			"Kerberos or other modules; or remove the section and use zookeeper.ssl.keystore.location", jaas.DigestModule)
	}
	if m.Err != nil {
		return nil, path.Errorf("%v", m.Err)
	}
	login := &zk.Login{User: m.Options["username"], Password: m.Options["password"]}
	if login.User == "" || login.Password == "" {
		return nil, path.Errorf(`the Client section needs username="USER" and password="PASSWORD"`)
	}
	return login, nil
}

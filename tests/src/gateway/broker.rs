//! A real RabbitMQ on loopback, in a site's temporary directory. Gateways reach it over TLS, with AMQP 0-9-1 or 1.0.

use std::path::PathBuf;
use std::process::Command;

use lapin::options::{BasicGetOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Connection};

use super::{Site, WAIT_MAX};
use crate::{Program, free_port, wait_for};

/// Debian's script in /usr/sbin would switch to the system's user and data.
const SERVER: &str = "/usr/lib/rabbitmq/bin/rabbitmq-server";
const LOGIN: &str = "gateway:test-password";

/// Runs until it is dropped.
pub struct Broker<'a> {
    site: &'a Site,
    dir: PathBuf,
    plain_port: u16,
    tls_port: u16,
    command: Command,
    server: Option<Program>,
    /// Erlang's name server, which would otherwise start as a daemon and stay.
    _epmd: Program,
}

impl<'a> Broker<'a> {
    pub fn start(site: &'a Site) -> Self {
        let program = std::env::var_os("RABBITMQ_SERVER").map_or(SERVER.into(), PathBuf::from);
        assert!(program.exists(), "{} is missing: run `scripts/setup --gateway`", program.display());
        let (dir, pki) = (site.playground.path("rabbitmq"), site.playground.text_path("data/pki"));
        let [plain_port, tls_port, epmd_port, erlang_port] = [(); 4].map(|()| free_port());
        let (user, password) = LOGIN.split_once(':').expect("a login");
        let config = format!(
            "listeners.tcp.1 = 127.0.0.1:{plain_port}\nlisteners.ssl.1 = 127.0.0.1:{tls_port}\n\
             ssl_options.certfile = {pki}/node-1.pem\nssl_options.keyfile = {pki}/node-1.key\n\
             ssl_options.cacertfile = {pki}/ca.pem\nssl_options.versions.1 = tlsv1.3\n\
             default_user = {user}\ndefault_pass = {password}\nlog.console = true\nlog.file = false\n"
        );
        std::fs::create_dir(&dir).expect("a directory");
        std::fs::write(dir.join("rabbitmq.conf"), config).expect("a file");
        std::fs::write(dir.join("plugins"), "[rabbitmq_amqp1_0].\n").expect("a file");
        let mut command = Command::new(program);
        for (name, file) in [
            ("CONFIG_FILE", "rabbitmq.conf"),
            ("CONF_ENV_FILE", "env.conf"),
            ("ADVANCED_CONFIG_FILE", "advanced.config"),
            ("ENABLED_PLUGINS_FILE", "plugins"),
            ("MNESIA_BASE", "data"),
            ("LOG_BASE", "log"),
        ] {
            command.env(format!("RABBITMQ_{name}"), dir.join(file));
        }
        command.current_dir(&dir).env("HOME", &dir).env("RABBITMQ_NODENAME", "test@localhost");
        command.env("ERL_EPMD_PORT", epmd_port.to_string()).env("RABBITMQ_DIST_PORT", erlang_port.to_string());
        command.env("ERL_FLAGS", "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}");
        // With this variable the start script execs the server, so that killing it kills the server.
        command.env("RUNNING_UNDER_SYSTEMD", "true");
        let mut epmd = Command::new("epmd");
        let _epmd = Program::spawn(
            epmd.args(["-address", "127.0.0.1", "-port", &epmd_port.to_string()]),
            &dir.join("epmd.log"),
        );
        let mut broker = Self { site, dir, plain_port, tls_port, command, server: None, _epmd };
        broker.restart();
        broker
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        self.server = None;
    }

    pub fn restart(&mut self) {
        let server = self.server.insert(Program::spawn(&mut self.command, &self.dir.join("server.log")));
        server.wait_for("RabbitMQ starts", WAIT_MAX, |log| log.contains("Server startup complete").then_some(()));
    }

    /// Gives an interface the broker's CA and login, and returns the address to declare.
    pub fn admit(&self, interface: &str) -> String {
        let authority = std::fs::read_to_string(self.site.pki("ca.pem")).expect("a CA");
        self.site.secret(&format!("{interface}.ca.pem"), &authority);
        self.site.secret(&format!("{interface}.amqp"), LOGIN);
        format!("amqps://127.0.0.1:{}", self.tls_port)
    }

    /// Works on a durable queue, which is created if necessary. It is a quorum queue if its name starts with `quorum`.
    fn with<T>(&self, queue: &str, work: impl AsyncFnOnce(&Channel) -> lapin::Result<T>) -> T {
        let address = format!("amqp://{LOGIN}@127.0.0.1:{}", self.plain_port);
        let done = self.site.runtime.block_on(async {
            let connection = Connection::connect(&address, Default::default()).await?;
            let channel = connection.create_channel().await?;
            let durable = QueueDeclareOptions { durable: true, ..Default::default() };
            let mut arguments = FieldTable::default();
            if queue.starts_with("quorum") {
                arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
            }
            channel.queue_declare(queue.into(), durable, arguments).await?;
            work(&channel).await
        });
        done.expect("the broker answers")
    }

    /// Returns when the broker has stored the messages.
    pub fn publish(&self, queue: &str, messages: &[String]) {
        self.store(queue, BasicProperties::default(), messages);
    }

    /// Stores messages whose AMQP 1.0 body is a value section. Each value is given in that protocol's encoding.
    pub fn publish_values(&self, queue: &str, values: &[Vec<u8>]) {
        let sections = Vec::from_iter(values.iter().map(|value| [&[0x00_u8, 0x53, 0x77][..], &value[..]].concat()));
        // RabbitMQ passes on the payload of this type as sections.
        self.store(queue, BasicProperties::default().with_type("amqp-1.0".into()), &sections);
    }

    fn store(&self, queue: &str, properties: BasicProperties, messages: &[impl AsRef<[u8]>]) {
        self.with(queue, async |channel| {
            channel.confirm_select(Default::default()).await?;
            for message in messages {
                let persistent = properties.clone().with_delivery_mode(2);
                let sent =
                    channel.basic_publish("".into(), queue.into(), Default::default(), message.as_ref(), persistent);
                assert!(sent.await?.await?.is_ack());
            }
            Ok(())
        });
    }

    /// Takes the first message without acknowledging it, as a consumer that crashes does, so the broker requeues it.
    pub fn abandon(&self, queue: &str) {
        wait_for("the message is back", WAIT_MAX, || {
            self.with(queue, async |channel| {
                let message = channel.basic_get(queue.into(), BasicGetOptions { no_ack: false }).await?;
                channel.close(200, "OK".into()).await?;
                Ok(message.map(drop))
            })
        });
    }

    /// Takes all waiting messages.
    pub fn drain(&self, queue: &str) -> Vec<Vec<u8>> {
        self.with(queue, async |channel| {
            let mut messages = Vec::new();
            while let Some(message) = channel.basic_get(queue.into(), BasicGetOptions { no_ack: true }).await? {
                messages.push(message.delivery.data);
            }
            Ok(messages)
        })
    }
}

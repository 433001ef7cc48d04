#include "dynakv/adapters/openssl/openssl_tls.h"

#include <cstdint>
#include <ctime>
#include <new>
#include <utility>

#include "dynakv/adapters/openssl/openssl_context.h"
#include "dynakv/adapters/openssl/openssl_handles.h"
#include "dynakv/adapters/openssl/openssl_x509.h"
#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

/// The most that one record carries.
constexpr std::size_t kRecordBytesMax = 16 << 10;
/// First bytes of records: a handshake's, and an alert's.
constexpr char kHandshakeRecord = 22;
constexpr char kAlertRecord = 21;

/// Tells whether files have changed.
using Stamp = std::vector<os::FileStamp>;

Stamp stamp_of(const std::string& directory) {
  Stamp stamp;
  for (const char* file : {kAuthorityFile, kCertificateFile, kKeyFile}) {
    stamp.push_back(os::file_stamp(directory + file));
  }
  return stamp;
}

/// Why this side rejects the chain that is being verified.
std::string rejection_of(X509_STORE_CTX* chain, bool dialled) {
  const int error = X509_STORE_CTX_get_error(chain);
  const std::string cause = X509_verify_cert_error_string(error);
  const X509* culprit = X509_STORE_CTX_get_current_cert(chain);
  if (culprit == nullptr) return cause;
  const std::string subject = quoted_name(X509_get_subject_name(culprit));
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return subject + " has expired (" + date_of(X509_get0_notAfter(culprit)) + ")";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return subject + " is not valid before " + date_of(X509_get0_notBefore(culprit)) +
             "; check the clocks";
    case X509_V_ERR_INVALID_PURPOSE:
      return subject + " is not valid for this purpose: its extendedKeyUsage must list " +
             (dialled ? "serverAuth" : "clientAuth");
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE: {
      const X509* leaf = X509_STORE_CTX_get0_cert(chain);
      return quoted_name(X509_get_subject_name(leaf)) + ", issued by " +
             quoted_name(X509_get_issuer_name(leaf)) +
             ", does not chain to a certificate authority in ca.crt (" + cause + ")";
    }
    default:
      return subject + ": " + cause;
  }
}

/// The cause of the last failure on this thread, where this side did not reject a certificate.
std::string last_failure() {
  const std::string refused = "the peer rejected the local certificate: ";
  switch (ERR_GET_REASON(ERR_peek_last_error())) {
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
      return refused +
             "it is from an unknown certificate authority, or tls.crt lacks an intermediate CA";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return refused + "it or one of its CAs has expired, or a clock is wrong";
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return refused +
             "it is not valid for this purpose; extendedKeyUsage must list clientAuth, and for a "
             "node serverAuth too";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      return refused + "it is not valid yet, too weak, or lacks the requested host name";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "the peer requires a certificate; create one with `dynakv certs client`";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the peer presented no certificate";
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return "the peer does not support TLS 1.3";
    default:
      return "TLS failed: " + last_openssl_error();
  }
}

class TlsStream final : public StreamFilter {
 public:
  TlsStream(SSL_CTX* context, bool dialled, bool needs_proof) : connection_(SSL_new(context)) {
    BIO* bytes = connection_ == nullptr ? nullptr : BIO_new(bytes_method());
    if (bytes == nullptr) throw std::bad_alloc();
    BIO_set_data(bytes, this);
    BIO_set_init(bytes, 1);
    const int unless_proven = dialled || needs_proof ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    SSL_set_app_data(connection_.get(), this);
    SSL_set_verify(connection_.get(), SSL_VERIFY_PEER | unless_proven, &TlsStream::verify);
    SSL_set_bio(connection_.get(), bytes, bytes);
    if (dialled) {
      SSL_set_connect_state(connection_.get());
      SSL_do_handshake(connection_.get());  // this side speaks first
    } else {
      SSL_set_accept_state(connection_.get());
    }
  }
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  Status open(BytesView received, Bytes& plain) override {
    const OpensslSection section;
    ERR_clear_error();
    unread_ = received;
    if (!is_ready() && SSL_do_handshake(connection_.get()) != 1) return outcome_of(-1);
    char record[kRecordBytesMax];
    std::size_t size = 0;
    while (SSL_read_ex(connection_.get(), record, sizeof(record), &size) == 1) {
      plain.append(record, size);
    }
    return outcome_of(0);
  }

  std::size_t seal(BytesView plain, Bytes& sealed) override {
    sealed.append(std::exchange(said_, {}));
    if (!is_ready() || plain.empty()) return 0;
    const OpensslSection section;
    ERR_clear_error();
    written_to_ = &sealed;
    std::size_t taken = 0;
    const int result = SSL_write_ex(connection_.get(), plain.data(), plain.size(), &taken);
    written_to_ = &said_;
    // It fails only on a connection that has failed before, where nobody waits for it any more.
    return result == 1 ? taken : plain.size();
  }

  bool is_ready() const override { return SSL_is_init_finished(connection_.get()) == 1; }

  ProvenPeer peer() const override {
    const OpensslSection section;
    X509* certificate = SSL_get0_peer_certificate(connection_.get());
    return certificate == nullptr ? ProvenPeer{} : identity_of(certificate);
  }

 private:
  /// Called for each certificate of the other side's chain. The side that dials checks for a node's
  /// certificate here, because its first message may carry a password.
  static int verify(int is_valid, X509_STORE_CTX* chain) {
    auto* connection =
        static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
    const bool dialled = SSL_is_server(connection) == 0;
    if (is_valid == 1) {
      const bool must_be_node = dialled && X509_STORE_CTX_get_error_depth(chain) == 0;
      if (!must_be_node || identity_of(X509_STORE_CTX_get0_cert(chain)).is_node) return 1;
      X509_STORE_CTX_set_error(chain, X509_V_ERR_INVALID_PURPOSE);
    }
    static_cast<TlsStream*>(SSL_get_app_data(connection))->rejection_ =
        "the peer's certificate was rejected: " + rejection_of(chain, dialled);
    return 0;
  }

  /// OpenSSL reads what open() was given, and writes to where seal() wants it, without a copy.
  static BIO_METHOD* bytes_method() {
    static BIO_METHOD* const method = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "dynakv bytes");
      if (made == nullptr) throw std::bad_alloc();
      BIO_meth_set_read_ex(made, &TlsStream::read);
      BIO_meth_set_write_ex(made, &TlsStream::write);
      BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) -> long {
        return command == BIO_CTRL_FLUSH ? 1 : 0;
      });
      return made;
    }();
    return method;
  }

  static int read(BIO* bytes, char* to, std::size_t size, std::size_t* read_count) {
    BytesView& unread = static_cast<TlsStream*>(BIO_get_data(bytes))->unread_;
    BIO_clear_retry_flags(bytes);
    if (unread.empty()) {
      BIO_set_retry_read(bytes);
      return 0;
    }
    *read_count = unread.copy(to, size);
    unread.remove_prefix(*read_count);
    return 1;
  }

  static int write(BIO* bytes, const char* from, std::size_t size, std::size_t* written_count) {
    static_cast<TlsStream*>(BIO_get_data(bytes))->written_to_->append(from, size);
    *written_count = size;
    return 1;
  }

  /// Of a call that returned `result`. The end of the stream is the socket's to tell.
  Status outcome_of(int result) {
    const int error = SSL_get_error(connection_.get(), result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN) return {};
    return fail(ErrorCode::auth, rejection_.empty() ? last_failure() : rejection_);
  }

  BytesView unread_;
  /// What the filter has to say by itself.
  Bytes said_;
  Bytes* written_to_ = &said_;
  /// Why this side rejected the other side's certificate; empty if it did not.
  std::string rejection_;
  OpensslPtr<SSL> connection_;
};

class TlsStreams final : public StreamFilters {
 public:
  TlsStreams(std::string directory, TlsProblem on_problem, TlsFiles needed, TlsCheck check)
      : directory_(std::move(directory)),
        on_problem_(std::move(on_problem)),
        needed_(needed),
        check_(std::move(check)),
        stamp_(stamp_of(directory_)) {}

  Status load() {
    const OpensslSection section;
    auto loaded = load_context(directory_, needed_);
    ERR_clear_error();
    if (!loaded) return fail(loaded.error());
    if (current_.context != nullptr) {
      if (const Status usable = check_replacement(*loaded); !usable) return usable;
    }
    current_ = std::move(*loaded);  // connections keep theirs
    return {};
  }

  std::unique_ptr<StreamFilter> begin(bool dialled) override {
    follow_files();
    const OpensslSection section;
    return std::make_unique<TlsStream>(current_.context.get(), dialled, needs_proof_);
  }

  ProvenPeer identity() const override { return current_.identity; }

  std::int64_t expires_at() override {
    follow_files();
    return current_.expires_at;
  }

  void require_proof(bool is_required) override { needs_proof_ = is_required; }

  bool may_begin_with(char first) const override {
    return first == kHandshakeRecord || first == kAlertRecord;
  }

 private:
  /// A renewal must not replace a working certificate by one that peers would reject.
  Status check_replacement(const TlsContext& next) const {
    const std::string file = printable(directory_ + kCertificateFile, 1024);
    if (next.valid_from > std::time(nullptr)) {
      return fail(ErrorCode::invalid_argument, file + " is not valid yet");
    }
    if (current_.is_anchored && !next.is_anchored) {
      return fail(ErrorCode::invalid_argument,
                  file + " does not chain to a certificate authority in ca.crt");
    }
    if (!check_ || !check_(current_.identity)) return {};
    const Status suits = check_(next.identity);
    if (suits) return {};
    return fail(ErrorCode::invalid_argument, "cannot use " + file + ": " + suits.error().message);
  }

  /// A failed load is retried once a second: its cause (permissions, no free file descriptor, the
  /// time) can end while the files stay the same.
  void follow_files() {
    Stamp stamp = stamp_of(directory_);
    const std::time_t now = std::time(nullptr);
    const bool is_retry = stamp == stamp_;
    if (is_retry && (!has_failed_ || now == tried_at_)) return;
    stamp_ = std::move(stamp);
    tried_at_ = now;
    const Status loaded = load();
    has_failed_ = !loaded;
    if (has_failed_ && !is_retry && on_problem_) on_problem_(loaded.error().message);
  }

  const std::string directory_;
  const TlsProblem on_problem_;
  const TlsFiles needed_;
  const TlsCheck check_;
  bool needs_proof_ = true;
  Stamp stamp_;
  std::time_t tried_at_ = 0;
  bool has_failed_ = false;
  TlsContext current_;
};

}  // namespace

Result<std::unique_ptr<StreamFilters>> load_tls(const std::string& directory, TlsProblem on_problem,
                                                TlsFiles needed, TlsCheck check) {
  auto streams =
      std::make_unique<TlsStreams>(directory, std::move(on_problem), needed, std::move(check));
  if (const Status loaded = streams->load(); !loaded) return fail(loaded.error());
  return std::unique_ptr<StreamFilters>(std::move(streams));
}

}  // namespace dynakv

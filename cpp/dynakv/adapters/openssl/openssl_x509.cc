#include "dynakv/adapters/openssl/openssl_x509.h"

#include <array>
#include <chrono>
#include <ctime>

#include "dynakv/adapters/asio/asio_hosts.h"

namespace dynakv {
namespace {

std::string text_of(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<std::size_t>(ASN1_STRING_length(text))};
}

/// `type` is GEN_DNS or GEN_IPADD.
std::vector<std::string> alternative_names(const X509* certificate, int type) {
  std::vector<std::string> found;
  const OpensslPtr<GENERAL_NAMES> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != type) continue;
    found.push_back(text_of(type == GEN_DNS ? name->d.dNSName : name->d.iPAddress));
  }
  return found;
}

std::tm utc_of(const ASN1_TIME* time) {
  std::tm utc{};
  ASN1_TIME_to_tm(time, &utc);
  return utc;
}

}  // namespace

std::vector<std::string> dns_names_of(const X509* certificate) {
  return alternative_names(certificate, GEN_DNS);
}

std::vector<std::string> ip_addresses_of(const X509* certificate) {
  std::vector<std::string> addresses;
  for (const std::string& bytes : alternative_names(certificate, GEN_IPADD)) {
    if (const std::string text = ip_address_text(bytes); !text.empty()) addresses.push_back(text);
  }
  return addresses;
}

ProvenPeer identity_of(X509* certificate) {
  ProvenPeer identity{.names = dns_names_of(certificate)};
  const X509_NAME* subject = X509_get_subject_name(certificate);
  if (const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1); at >= 0) {
    identity.names.push_back(text_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))));
  }
  // OpenSSL accepts a certificate without extendedKeyUsage for every purpose.
  identity.has_key_usage = (X509_get_extension_flags(certificate) & EXFLAG_XKUSAGE) != 0;
  identity.is_node = identity.has_key_usage &&
                     (X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) != 0 &&
                     X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1;
  identity.may_dial = X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1;
  return identity;
}

std::string quoted_name(const X509_NAME* name) {
  const OpensslPtr<BIO> memory(BIO_new(BIO_s_mem()));
  if (memory == nullptr || X509_NAME_print_ex(memory.get(), name, 0, XN_FLAG_RFC2253) <= 0) {
    return "\"\"";
  }
  char* text = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(memory.get(), &text));
  return "\"" + printable({text, size}, 128) + "\"";
}

std::int64_t seconds_of(const ASN1_TIME* time) {
  namespace chrono = std::chrono;
  const std::tm utc = utc_of(time);
  const chrono::sys_days day = chrono::year(utc.tm_year + 1900) / (utc.tm_mon + 1) / utc.tm_mday;
  const chrono::seconds in_day((utc.tm_hour * 60 + utc.tm_min) * 60 + utc.tm_sec);
  return (day.time_since_epoch() + in_day).count();
}

std::string date_of(const ASN1_TIME* time) {
  const std::tm utc = utc_of(time);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &utc)};
}

X509* issuer_among(X509* certificate, std::span<const OpensslPtr<X509>> candidates) {
  if (X509_self_signed(certificate, 1) == 1) return nullptr;
  X509* best = nullptr;
  for (const OpensslPtr<X509>& each : candidates) {
    if (X509_check_issued(each.get(), certificate) != X509_V_OK) continue;
    if (X509_verify(certificate, X509_get0_pubkey(each.get())) != 1) continue;
    const bool lasts_longer = best == nullptr || ASN1_TIME_compare(X509_get0_notAfter(each.get()),
                                                                   X509_get0_notAfter(best)) > 0;
    if (lasts_longer) best = each.get();
  }
  return best;
}

}  // namespace dynakv
